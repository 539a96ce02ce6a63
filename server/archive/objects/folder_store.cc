// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/folder_store.h"

#include <unistd.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "base/file.h"
#include "base/status.h"
#include "server/archive/objects/disk_pool.h"
#include "server/archive/objects/object_files.h"

namespace server::archive {
namespace {

// Each piece is synced. A larger one would delay the syncs of a member on the same disk.
constexpr size_t kWrittenPieceBytes = 4 << 20;
constexpr size_t kReadPieceBytes = 1 << 20;
constexpr size_t kListedPerStep = 1000;
constexpr base::Duration kAbandonPatience = std::chrono::seconds(1);

// Gives an error of the disk one of the codes that ObjectStore promises.
absl::Status AsStoreError(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kResourceExhausted:
      return status;
    default:
      return absl::UnavailableError(status.message());
  }
}

class FolderStore final : public ObjectStore {
 public:
  explicit FolderStore(const FolderOptions& options)
      : patience_(options.patience),
        files_(options.path, options.min_free_bytes),
        disk_(options.path),
        cleaner_(options.path) {}

  absl::Status Create(const std::string& name, std::string bytes) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    return Run([name, bytes = std::move(bytes), draft = files_.NewDraft()](auto& files) {
      absl::Status status = files.Write(draft, 0, bytes, 0);
      if (status.ok()) status = files.Publish(draft, name);
      if (!status.ok()) unlink(draft.c_str());
      return status;
    });
  }

  absl::StatusOr<std::unique_ptr<Upload>> BeginUpload(const std::string& name,
                                                      uint64_t expected_bytes) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    auto upload = std::make_unique<Draft>(this, name, expected_bytes);
    // A full disk shows before the caller has done any work.
    RETURN_IF_ERROR(upload->Flush());
    return upload;
  }

  absl::Status Read(const std::string& name, uint64_t bytes_max,
                    const base::BytesSink& sink) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    const auto result = std::make_shared<absl::StatusOr<std::string>>();
    for (uint64_t offset = 0;; offset += kReadPieceBytes) {
      const size_t wanted = std::min<uint64_t>(kReadPieceBytes, bytes_max - offset);
      RETURN_IF_ERROR(Run([=](auto& files) {
        *result = files.Read(name, offset, wanted);
        return absl::IsNotFound(result->status()) ? absl::OkStatus() : result->status();
      }));
      ASSIGN_OR_RETURN(const std::string piece, std::exchange(*result, ""));
      if (!piece.empty()) RETURN_IF_ERROR(sink(piece));
      if (piece.size() < kReadPieceBytes) return absl::OkStatus();
    }
  }

  absl::StatusOr<std::vector<ListedObject>> List(const std::string& folder,
                                                 const std::string& after,
                                                 size_t count_max) override {
    RETURN_IF_ERROR(CheckFolderName(folder));
    const auto found = std::make_shared<std::vector<ListedObject>>();
    for (size_t wanted = 0; found->size() == wanted && wanted < count_max;) {
      wanted = std::min(count_max, wanted + kListedPerStep);
      RETURN_IF_ERROR(Run([=, last = found->empty() ? after : found->back().name](auto& files) {
        return files.List(folder, last, wanted, found.get());
      }));
    }
    return std::move(*found);
  }

  absl::Status Delete(std::span<const std::string> names) override {
    for (const std::string& name : names) RETURN_IF_ERROR(CheckObjectName(name));
    return DeleteInBatches(names, 1, [this](std::span<const std::string> one) {
      return Run([name = one[0]](auto& files) { return files.Delete(name); });
    });
  }

  absl::Status DeleteUnfinished(base::Duration idle) override {
    return Run([idle](auto& files) { return files.DeleteDrafts(idle); });
  }

  absl::StatusOr<uint64_t> LocationId() override {
    const auto location_id = std::make_shared<absl::StatusOr<uint64_t>>();
    RETURN_IF_ERROR(
        Run([location_id](auto& files) { return (*location_id = files.LocationId()).status(); }));
    return *location_id;
  }

  void Cancel() override { disk_.Stop(); }

 private:
  class Draft final : public Upload {
   public:
    Draft(FolderStore* store, std::string name, uint64_t expected_bytes)
        : store_(store),
          name_(std::move(name)),
          path_(store->files_.NewDraft()),
          expected_bytes_(expected_bytes) {}

    ~Draft() override {
      const auto remove = [path = path_] { return base::PosixFileSystem().Remove(path); };
      store_->cleaner_.Run(kAbandonPatience, remove).IgnoreError();
    }

    absl::Status Add(std::string_view bytes) override {
      while (!bytes.empty()) {
        const std::string_view head = bytes.substr(0, kWrittenPieceBytes - piece_.size());
        bytes.remove_prefix(head.size());
        piece_.reserve(kWrittenPieceBytes);
        piece_.append(head);
        if (piece_.size() == kWrittenPieceBytes) RETURN_IF_ERROR(Flush());
      }
      return status_;
    }

    absl::Status Complete() override {
      RETURN_IF_ERROR(Flush());
      return store_->Run(
          [path = path_, name = name_](auto& files) { return files.Publish(path, name); });
    }

    absl::Status Flush() {
      RETURN_IF_ERROR(status_);
      const uint64_t offset = std::exchange(size_, size_ + piece_.size());
      const uint64_t left = expected_bytes_ - std::min(expected_bytes_, size_);
      status_ = store_->Run([path = path_, piece = std::exchange(piece_, {}), offset,
                             left](auto& files) { return files.Write(path, offset, piece, left); });
      return status_;
    }

   private:
    FolderStore* const store_;
    const std::string name_;
    const std::string path_;
    const uint64_t expected_bytes_;
    std::string piece_;
    uint64_t size_ = 0;
    // A draft with a hole must never become an object.
    absl::Status status_;
  };

  // `step` may outlive the store, so it must own all that it uses.
  absl::Status Run(std::function<absl::Status(const ObjectFiles&)> step) {
    return AsStoreError(
        disk_.Run(patience_, [files = files_, step = std::move(step)] { return step(files); }));
  }

  const base::Duration patience_;
  const ObjectFiles files_;
  DiskPool disk_;
  // Removes abandoned drafts, also after Cancel.
  DiskPool cleaner_;
};

}  // namespace

std::unique_ptr<ObjectStore> OpenFolderStore(const FolderOptions& options) {
  return std::make_unique<FolderStore>(options);
}

}  // namespace server::archive
