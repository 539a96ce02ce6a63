// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/full_backup.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/age/stream.h"
#include "base/file.h"
#include "base/sha256.h"
#include "base/status.h"
#include "base/version.h"
#include "server/archive/layout/catalog.h"
#include "store/engine/snapshot_files.h"
#include "store/format/keys.h"

namespace server::archive {
namespace {

using datum::archive::FileList;

constexpr size_t kPieceBytes = 1 << 20;
constexpr size_t kFileListBytesMax = 16 << 20;

std::string EncodeFileList(const std::vector<store::SnapshotFile>& files, const Manifest& backup) {
  FileList list;
  list.set_backup(backup.name());
  for (const store::SnapshotFile& file : files) {
    FileList::File* const listed = list.add_files();
    listed->set_name(file.name);
    listed->set_length(file.length);
    listed->set_crc(file.crc);
  }
  std::string bytes;
  store::AppendFixed32(&bytes, static_cast<uint32_t>(list.ByteSizeLong()));
  list.AppendToString(&bytes);
  return bytes;
}

// Turns the plain bytes of the object into files.
class Unpacker {
 public:
  Unpacker(std::string backup, std::string directory)
      : backup_(std::move(backup)), directory_(std::move(directory)) {}

  absl::Status Add(std::string_view bytes) {
    if (staging_ != nullptr) return Write(bytes);
    front_.append(bytes);
    if (front_.size() < sizeof(uint32_t)) return absl::OkStatus();
    const size_t length = store::DecodeFixed32(front_.data());
    if (length > kFileListBytesMax) return absl::DataLossError("its list of files is too long");
    const std::string_view rest = std::string_view(front_).substr(sizeof(uint32_t));
    if (rest.size() < length) return absl::OkStatus();
    RETURN_IF_ERROR(Begin(std::string(rest.substr(0, length))));
    return Write(rest.substr(length));
  }

  absl::Status Finish() {
    return staging_ == nullptr ? absl::DataLossError("it is too short") : staging_->Finish();
  }

 private:
  absl::Status Begin(const std::string& encoded) {
    FileList list;
    if (!list.ParseFromString(encoded) || list.backup() != backup_) {
      return absl::DataLossError("it does not have this backup's list of files");
    }
    for (const FileList::File& file : list.files())
      files_.push_back({file.name(), file.length(), file.crc()});
    auto staging = store::SnapshotStaging::Begin(&disk_, directory_, files_);
    if (absl::IsInvalidArgument(staging.status()))
      return absl::DataLossError(staging.status().message());
    ASSIGN_OR_RETURN(staging_, std::move(staging));
    return absl::OkStatus();
  }

  absl::Status Write(std::string_view bytes) {
    while (!bytes.empty()) {
      if (file_ == files_.size()) return absl::DataLossError("it is too long");
      const uint64_t left = files_[file_].length - offset_;
      const std::string_view part = bytes.substr(0, left - piece_.size());
      piece_.append(part);
      bytes.remove_prefix(part.size());
      if (piece_.size() < std::min<uint64_t>(left, kPieceBytes)) break;
      if (left > 0) RETURN_IF_ERROR(staging_->Write(file_, offset_, piece_));
      offset_ = piece_.size() == left ? 0 : offset_ + piece_.size();
      if (offset_ == 0) ++file_;
      piece_.clear();
    }
    return absl::OkStatus();
  }

  const std::string backup_;
  const std::string directory_;
  base::PosixFileSystem disk_;
  std::string front_;
  std::vector<store::SnapshotFile> files_;
  std::unique_ptr<store::SnapshotStaging> staging_;
  // The file and the offset at which `piece_` will be written.
  size_t file_ = 0;
  uint64_t offset_ = 0;
  std::string piece_;
};

absl::Status Download(ObjectStore* store, const Manifest& backup,
                      const std::vector<age::Identity>& identities, const std::string& directory,
                      const base::OnProgress& on_progress) {
  Unpacker unpacker(backup.name(), directory);
  const base::BytesSink unpack = [&](std::string_view bytes) {
    return directory.empty() ? absl::OkStatus() : unpacker.Add(bytes);
  };
  const bool decrypts = !backup.recipients().empty() && (!directory.empty() || !identities.empty());
  const auto decrypt = decrypts ? age::Decrypt(identities, unpack) : nullptr;
  base::Sha256 hash;
  uint64_t done = 0;
  RETURN_IF_ERROR(store->Read(DataName(backup), UINT64_MAX, [&](std::string_view bytes) {
    hash.Add(bytes);
    RETURN_IF_ERROR(decrypts ? decrypt->Add(bytes) : unpack(bytes));
    done += bytes.size();
    return on_progress(base::ShareOf(done, backup.bytes()));
  }));
  if (hash.Finish() != backup.hash()) return absl::DataLossError("it does not match its SHA-256");
  if (decrypts) RETURN_IF_ERROR(decrypt->Finish());
  return directory.empty() ? absl::OkStatus() : unpacker.Finish();
}

}  // namespace

std::vector<std::string> RecipientTexts(const std::vector<age::Recipient>& recipients) {
  std::set<std::string> texts;
  for (const age::Recipient& recipient : recipients) texts.insert(age::TextOf(recipient));
  return {texts.begin(), texts.end()};
}

absl::Status UploadBackup(ObjectStore* store, const std::string& directory,
                          const std::vector<age::Recipient>& recipients,
                          const base::OnProgress& on_progress, Manifest* backup) {
  base::PosixFileSystem disk;
  ASSIGN_OR_RETURN(const auto files, store::ListSnapshotFiles(&disk, directory));
  uint64_t all_bytes = 0;
  for (const store::SnapshotFile& file : files) all_bytes += file.length;
  ASSIGN_OR_RETURN(const auto upload, store->BeginUpload(DataName(*backup), all_bytes));
  base::Sha256 hash;
  const auto encrypt = age::Encrypt(recipients, [&](std::string_view bytes) {
    hash.Add(bytes);
    backup->set_bytes(backup->bytes() + bytes.size());
    return upload->Add(bytes);
  });
  RETURN_IF_ERROR(encrypt->Add(EncodeFileList(files, *backup)));
  for (const store::SnapshotFile& file : files) {
    ASSIGN_OR_RETURN(auto source, store::SnapshotSource::Open(&disk, directory, file));
    while (source.offset() < file.length) {
      ASSIGN_OR_RETURN(const std::string piece, source.Read(kPieceBytes));
      RETURN_IF_ERROR(encrypt->Add(piece));
      RETURN_IF_ERROR(on_progress(base::ShareOf(backup->bytes(), all_bytes)));
    }
  }
  RETURN_IF_ERROR(encrypt->Finish());
  backup->set_hash(hash.Finish());
  for (const std::string& text : RecipientTexts(recipients)) backup->add_recipients(text);
  return upload->Complete();
}

absl::Status DownloadBackup(ObjectStore* store, const Manifest& backup,
                            const std::vector<age::Identity>& identities,
                            const std::string& directory, const base::OnProgress& on_progress) {
  RETURN_IF_ERROR(base::CheckFormatKnown(DataName(backup), backup.format()));
  return WithObjectName(DataName(backup),
                        Download(store, backup, identities, directory, on_progress));
}

}  // namespace server::archive
