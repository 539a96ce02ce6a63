// SPDX-License-Identifier: Apache-2.0

#include <unistd.h>

#include <filesystem>
#include <iostream>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/age/keys.h"
#include "base/sha256.h"
#include "base/status.h"
#include "base/version.h"
#include "client/ctl/command.h"
#include "client/ctl/progress.h"
#include "client/ctl/snapshot.h"
#include "client/ctl/text.h"
#include "server/backups/backup_output.h"
#include "server/backups/restore.h"
#include "server/backups/stopped_member.h"
#include "server/disk/etcd_directory.h"

namespace client {
namespace {

// Returns the stream for further lines, which must not end up in the backup.
std::ostream& ReportSaved(const server::BackupTarget& target) {
  if (target.is_standard_output()) return std::cerr << "Snapshot written to standard output\n";
  return std::cout << "Snapshot saved at " << target.path << "\n";
}

Exit SaveDirectory(const std::string& data_dir, const server::BackupTarget& target) {
  FileProgress progress("snapshot save");
  const auto saved = server::SaveStoppedMember(server::DataFolderOf(data_dir), target,
                                               [&](uint64_t bytes, uint64_t all_bytes) {
                                                 if (all_bytes >= kShownBytesMin)
                                                   progress.Update(bytes, all_bytes);
                                               });
  progress.Finish();
  if (!saved.ok()) return Fail(saved.status(), kFailed);
  ReportSaved(target) << "Term " << saved->term << ", index " << saved->index << ", revision "
                      << saved->revision << "\n";
  if (saved->damage.empty()) return kDone;
  return Fail(absl::DataLossError(absl::StrCat(
                  target.is_standard_output() ? "the backup" : target.path,
                  " can be restored, but may lack the newest writes: ", saved->damage)),
              kFailed);
}

Exit Save(Command* command) {
  const SnapshotArguments& wanted = command->arguments.snapshot;
  ASSIGN_OR_RETURN(const auto recipients, age::ReadRecipients(wanted.recipients_file));
  const server::BackupTarget target = {wanted.file, recipients};
  if (!wanted.data_dir.empty()) return SaveDirectory(wanted.data_dir, target);
  if (command->client->endpoints().size() != 1) {
    return Fail(
        absl::InvalidArgumentError("snapshot must be requested to one selected node, not multiple"),
        kBadUsage);
  }
  ASSIGN_OR_RETURN(const auto created, server::OpenBackupOutput(target));
  server::BackupOutput& file = *created;
  uint64_t bytes = 0;
  FileProgress progress("snapshot save");
  std::string version;
  // Backups may be large, so there is no time limit without --command-timeout.
  const absl::Duration timeout = command->arguments.has_call_timeout
                                     ? command->arguments.options.call_timeout
                                     : absl::InfiniteDuration();
  absl::Status status =
      command->client->Snapshot(command->client->endpoints().front(), timeout,
                                [&](const etcdserverpb::SnapshotResponse& piece) -> absl::Status {
                                  if (bytes == 0) version = piece.version();
                                  RETURN_IF_ERROR(file.Add(piece.blob()));
                                  bytes += piece.blob().size();
                                  progress.Update(bytes, bytes + piece.remaining_bytes());
                                  return absl::OkStatus();
                                });
  progress.Finish();
  if (status.ok()) status = file.Complete();
  if (!status.ok()) return Fail(status, kFailed);
  std::ostream& report = ReportSaved(target);
  if (!version.empty()) report << "Server version " << version << "\n";
  return kDone;
}

Exit ShowStatus(Command* command) {
  const SnapshotArguments& wanted = command->arguments.snapshot;
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(wanted.identity_file));
  ASSIGN_OR_RETURN(const auto status, server::ReadSnapshotStatus(wanted.file, identities));
  command->printer->Snapshot(
      {.hash = status.summary.hash,
       .revision = status.summary.revision,
       .total_keys = status.summary.total_keys,
       // The size of the database, without the SHA-256 after it.
       .bytes = status.bytes - (status.hash_checked ? base::kSha256Bytes : 0),
       .version = status.summary.version});
  return kDone;
}

Exit Restore(Command* command) {
  const SnapshotArguments& wanted = command->arguments.snapshot;
  auto checked = RestoreOptionsOf(wanted);
  if (!checked.ok()) return Fail(checked.status(), kBadUsage);
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(wanted.identity_file));
  server::RestoreOptions& options = *checked;
  options.identities = identities;
  FileProgress progress("snapshot restore");
  std::error_code missing;
  const uint64_t bytes = std::filesystem::file_size(wanted.file, missing);
  options.on_progress = [&](double done) {
    if (bytes >= kShownBytesMin)
      progress.Update(static_cast<uint64_t>(done * static_cast<double>(bytes)), bytes);
    return absl::OkStatus();
  };
  const auto restored = server::RestoreSnapshot(options);
  if (restored.ok()) options.on_progress(1).IgnoreError();
  progress.Finish();
  if (!restored.ok()) return Fail(restored.status(), kFailed);
  if (restored->imported.is_raised) {
    std::cerr << "The directory has format " << restored->imported.format << ", and needs Datum "
              << base::kDatumVersion << " or later. Restore all members with this datumctl.\n";
  }
  const int64_t compacted = restored->imported.compact_revision;
  std::cout << "Restored " << restored->data_dir << ": revision " << restored->imported.revision
            << ", "
            << (compacted > 0 ? absl::StrCat("compacted at ", compacted) : "never compacted")
            << ", " << restored->imported.changes << " changes, " << restored->imported.leases
            << " leases, " << restored->imported.users << " users, " << restored->imported.roles
            << " roles\n";
  return kDone;
}

}  // namespace

void FileProgress::Update(uint64_t bytes, uint64_t all_bytes) {
  if (!bar_.has_value())
    bar_.emplace(label_, all_bytes, isatty(STDERR_FILENO) == 1, &std::cerr, HumanBytes);
  bar_->Update(bytes);
}

void FileProgress::Finish() {
  if (bar_.has_value()) bar_->Finish();
  bar_.reset();
}

absl::StatusOr<server::RestoreOptions> RestoreOptionsOf(const SnapshotArguments& wanted) {
  if ((wanted.bump_revision > 0) != wanted.mark_compacted) {
    return absl::InvalidArgumentError("--mark-compacted required if --bump-revision > 0");
  }
  server::RestoreOptions options;
  options.snapshot = wanted.file;
  options.name = wanted.name;
  options.data_dir = wanted.data_dir;
  options.only_member_folder = true;
  options.initial_advertise_peer_urls = wanted.peer_urls;
  options.initial_cluster = wanted.initial_cluster;
  if (options.initial_cluster.empty()) {
    for (const std::string& url : wanted.peer_urls) {
      absl::StrAppend(&options.initial_cluster, options.initial_cluster.empty() ? "" : ",",
                      wanted.name, "=", url);
    }
  }
  options.initial_cluster_token = wanted.initial_cluster_token;
  options.skip_hash_check = wanted.skip_hash_check;
  options.bump_revision = wanted.bump_revision;
  options.mark_compacted = wanted.mark_compacted;
  options.accept_auth_off = wanted.accept_auth_off;
  return options;
}

Exit RunSnapshot(Command* command) {
  switch (command->arguments.verb) {
    case Verb::kSnapshotSave:
      return Save(command);
    case Verb::kSnapshotStatus:
      return ShowStatus(command);
    default:
      return Restore(command);
  }
}

}  // namespace client
