// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/status.h"
#include "server/backups/file_stream.h"
#include "server/backups/hash_check.h"
#include "server/backups/page_check.h"

namespace server {
namespace {

// One large sync at the end would delay the syncs of a member on the same disk.
constexpr uint64_t kUnsyncedBytesMax = 16 << 20;

// Makes the next reads come from the disk, and frees the memory. The kernel may refuse.
void DropFromCache(const std::string& path) {
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return;
  posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
  close(descriptor);
}

}  // namespace

BackupFile::BackupFile(const std::string& path, const std::vector<age::Recipient>& recipients)
    : path_(path),
      part_(path + std::string(kPartSuffix)),
      is_encrypted_(!recipients.empty()),
      filter_(key_.Encrypt(recipients, [this](std::string_view bytes) {
        return file_->WriteAt(std::exchange(size_, size_ + bytes.size()), bytes);
      })) {}

absl::StatusOr<std::unique_ptr<BackupFile>> BackupFile::Create(
    const std::string& path, const std::vector<age::Recipient>& recipients) {
  std::unique_ptr<BackupFile> file(new BackupFile(path, recipients));
  // The file of an earlier attempt may be longer than the new one.
  absl::Status removed = file->files_.Remove(file->part_);
  if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
  ASSIGN_OR_RETURN(file->file_, file->files_.Open(file->part_, /*create=*/true));
  return file;
}

BackupFile::~BackupFile() {
  if (file_ != nullptr) files_.Remove(part_).IgnoreError();
}

absl::Status BackupFile::Add(std::string_view bytes) {
  const uint64_t before = size_;
  RETURN_IF_ERROR(filter_->Add(bytes));
  file_->StartSync(before, size_ - before);
  if (size_ - synced_ < kUnsyncedBytesMax) return absl::OkStatus();
  synced_ = size_;
  return file_->Sync();
}

absl::Status BackupFile::WrongHash() const {
  return absl::DataLossError(
      absl::StrCat(part_, " is damaged: its SHA-256 does not match (", size_, " bytes written)"));
}

absl::Status BackupFile::CheckPlain() const {
  const uint64_t database_bytes = size_ - std::min<uint64_t>(size_, base::kSha256Bytes);
  ASSIGN_OR_RETURN(const bool is_right, HashIsRight(part_, database_bytes));
  return is_right ? CheckPages(part_, database_bytes) : WrongHash();
}

absl::Status BackupFile::CheckEncrypted() const {
  StreamHashCheck hash;
  const auto filter = key_.Decrypt([&](std::string_view bytes) {
    hash.Add(bytes);
    return absl::OkStatus();
  });
  absl::Status read = StreamFile(part_, [&](std::string_view bytes) { return filter->Add(bytes); });
  if (read.ok()) read = filter->Finish();
  if (!read.ok()) return {read.code(), absl::StrCat("read back ", part_, ": ", read.message())};
  return hash.Finish() ? absl::OkStatus() : WrongHash();
}

absl::Status BackupFile::Complete() {
  RETURN_IF_ERROR(filter_->Finish());
  RETURN_IF_ERROR(file_->Sync());
  DropFromCache(part_);
  RETURN_IF_ERROR(is_encrypted_ ? CheckEncrypted() : CheckPlain());
  DropFromCache(part_);
  RETURN_IF_ERROR(files_.Rename(part_, path_));
  file_ = nullptr;
  const std::string directory = std::filesystem::path(path_).parent_path().string();
  return files_.SyncDirectory(directory.empty() ? "." : directory);
}

}  // namespace server
