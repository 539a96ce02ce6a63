// SPDX-License-Identifier: Apache-2.0
//
// backup_file.h: writes a backup into a file that gets its name only when it is known to be good.
//
// Threads: one at a time.
// Errors:  those of the disk; DataLoss if the bytes are not a whole backup.

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/age/stream.h"
#include "base/file.h"
#include "server/backups/backup_output.h"

namespace server {

// The end of the name of a file that is not complete.
inline constexpr std::string_view kPartSuffix = ".part";
// A good size for the pieces of a file.
inline constexpr size_t kFilePieceBytes = 1 << 20;

class BackupFile final : public BackupOutput {
 public:
  // Creates `path` + kPartSuffix, which only its owner may read. Replaces an older one.
  static absl::StatusOr<std::unique_ptr<BackupFile>> Create(
      const std::string& path, const std::vector<age::Recipient>& recipients = {});
  // Deletes the file unless it is complete.
  ~BackupFile() override;
  BackupFile(const BackupFile&) = delete;
  BackupFile& operator=(const BackupFile&) = delete;

  absl::Status Add(std::string_view bytes) override;
  // Syncs the file, reads it back, checks its hash and its pages, and renames it durably.
  // The pages of an encrypted file are not checked, because that needs a plain copy.
  absl::Status Complete() override;

  uint64_t size() const { return size_; }

 private:
  BackupFile(const std::string& path, const std::vector<age::Recipient>& recipients);

  absl::Status CheckPlain() const;
  absl::Status CheckEncrypted() const;
  absl::Status WrongHash() const;

  const std::string path_;
  const std::string part_;
  const bool is_encrypted_;
  const age::FileKey key_;
  const std::unique_ptr<age::Filter> filter_;
  base::PosixFileSystem files_;
  // Null when the file is complete.
  std::unique_ptr<base::File> file_;
  uint64_t size_ = 0;
  uint64_t synced_ = 0;
};

}  // namespace server
