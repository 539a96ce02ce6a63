// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/status.h"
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

BackupFile::BackupFile(const std::string& path)
    : path_(path), part_(path + std::string(kPartSuffix)) {}

absl::StatusOr<std::unique_ptr<BackupFile>> BackupFile::Create(const std::string& path) {
  std::unique_ptr<BackupFile> file(new BackupFile(path));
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
  RETURN_IF_ERROR(file_->WriteAt(size_, bytes));
  file_->StartSync(size_, bytes.size());
  size_ += bytes.size();
  if (size_ - synced_ < kUnsyncedBytesMax) return absl::OkStatus();
  synced_ = size_;
  return file_->Sync();
}

absl::Status BackupFile::Complete() {
  RETURN_IF_ERROR(file_->Sync());
  DropFromCache(part_);
  const uint64_t database_bytes = size_ - std::min<uint64_t>(size_, base::kSha256Bytes);
  ASSIGN_OR_RETURN(const bool is_right, HashIsRight(part_, database_bytes));
  if (!is_right) {
    return absl::DataLossError(
        absl::StrCat(part_, " is damaged: its SHA-256 does not match (", size_, " bytes written)"));
  }
  RETURN_IF_ERROR(CheckPages(part_, database_bytes));
  DropFromCache(part_);
  RETURN_IF_ERROR(files_.Rename(part_, path_));
  file_ = nullptr;
  const std::string directory = std::filesystem::path(path_).parent_path().string();
  return files_.SyncDirectory(directory.empty() ? "." : directory);
}

}  // namespace server
