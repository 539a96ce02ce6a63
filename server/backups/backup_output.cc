// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_output.h"

#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "base/age/stream.h"
#include "base/status.h"
#include "server/backups/backup_file.h"
#include "server/backups/file_stream.h"
#include "server/backups/hash_check.h"

namespace server {
namespace {

class StandardOutput final : public BackupOutput {
 public:
  explicit StandardOutput(const std::vector<age::Recipient>& recipients)
      : filter_(age::Encrypt(recipients, DescriptorSink(STDOUT_FILENO, "standard output"))) {}

  absl::Status Add(std::string_view bytes) override {
    hash_.Add(bytes);
    return filter_->Add(bytes);
  }

  absl::Status Complete() override {
    if (!hash_.Finish()) {
      return absl::DataLossError("the backup is damaged: its SHA-256 does not match");
    }
    RETURN_IF_ERROR(filter_->Finish());
    // A pipe cannot be synced.
    if (fdatasync(STDOUT_FILENO) == 0 || errno == EINVAL) return absl::OkStatus();
    return absl::ErrnoToStatus(errno, "sync standard output");
  }

 private:
  const std::unique_ptr<age::Filter> filter_;
  StreamHashCheck hash_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<BackupOutput>> OpenBackupOutput(const BackupTarget& target) {
  if (!target.is_standard_output()) return BackupFile::Create(target.path, target.recipients);
  if (isatty(STDOUT_FILENO) == 1) {
    return absl::InvalidArgumentError("standard output is a terminal; redirect it, or name a file");
  }
  std::signal(SIGPIPE, SIG_IGN);
  return std::make_unique<StandardOutput>(target.recipients);
}

}  // namespace server
