// SPDX-License-Identifier: Apache-2.0

#include "server/archive/standby/follower.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/timeline.h"
#include "server/archive/recovery/recovery.h"
#include "server/backups/offline_state.h"
#include "server/disk/space_watch.h"

namespace server::archive {
namespace {

Link LastOf(const StandbyState& state, raft::Index in_log) {
  // If the Raft log ends before state.last(), it was damaged and cut. Then begin at the backup.
  if (state.has_last() && state.last().end().index() <= in_log.value()) return state.last();
  const Manifest& backup = state.backup();
  Link link;
  link.set_number(backup.first_link() - 1);
  link.set_archive_id(backup.archive_id());
  link.set_timeline_id(backup.timeline_id());
  link.set_run_id(backup.run_id());
  link.set_timeline(backup.timeline());
  link.set_encrypted(!backup.recipients().empty());
  *link.mutable_end() = backup.point();
  return link;
}

}  // namespace

Follower::Follower(const Config* config, Storage* storage, ObjectStore* store,
                   const StandbyState& state)
    : config_(config),
      storage_(storage),
      store_(store),
      last_(LastOf(state, storage->start.last_index)),
      reader_(store, last_.number() + 1) {}

absl::StatusOr<bool> Follower::Step() {
  RETURN_IF_ERROR(CheckReplayed(*storage_->machine, last_));
  if (!is_pending_) {
    const absl::Status read = reader_.Advance();
    if (absl::IsNotFound(read)) return false;
    RETURN_IF_ERROR(read);
    is_pending_ = true;
  }
  RETURN_IF_ERROR(Take());
  is_pending_ = false;
  last_ = reader_.link();
  return true;
}

absl::Status Follower::Realign(Chain* chain) {
  // No object was taken yet: last_ only stands for the backup.
  if (!last_.has_body_crc()) return absl::OkStatus();
  const absl::StatusOr<HashedLink> now = ReadLink(store_, last_.number());
  if (absl::IsDataLoss(now.status()) || (now.ok() && Seal(now->link) == Seal(last_)))
    return absl::OkStatus();
  if (!absl::IsNotFound(now.status())) RETURN_IF_ERROR(now.status());
  RETURN_IF_ERROR(chain->Search());
  // A missing object below the head has expired, or leaves a hole. Step reports that.
  for (uint64_t number = std::min(last_.number(), chain->head().number());
       number >= last_.run_start(); --number) {
    const absl::StatusOr<HashedLink> found = ReadLink(store_, number);
    if (absl::IsNotFound(found.status())) break;
    RETURN_IF_ERROR(found.status());
    if (found->link.run_id() != last_.run_id() ||
        found->link.end().index() > storage_->machine->applied().index.value())
      continue;
    LOG(WARNING) << "archive has gone back from=" << last_.number() << " to=" << number;
    last_ = found->link;
    reader_ = LogReader(store_, number + 1);
    is_pending_ = false;
    break;
  }
  if (chain->head().number() >= last_.number()) return absl::OkStatus();
  return absl::DataLossError(
      "the archive has lost all that this standby has followed, so this may be the last copy. Save "
      "it with `datumctl snapshot save`. To follow again, start on another data directory");
}

absl::Status Follower::Take() {
  const Link& link = reader_.link();
  if (link.timeline_id() != last_.timeline_id() && (IsProvisional(link) || IsProvisional(last_))) {
    return absl::OutOfRangeError(
        absl::StrCat("another cluster has begun timeline ", link.timeline(),
                     ", and the standby keeps its data. Run "
                     "`datumctl archive claim` on the cluster that the standby must follow"));
  }
  if (link.timeline_id() != last_.timeline_id()) {
    return absl::OutOfRangeError(absl::StrCat(
        "timeline ", link.timeline(), " has begun, and the standby waits for its full backup"));
  }
  if (link.run_id() != last_.run_id()) {
    return absl::OutOfRangeError(absl::StrCat("the log has a gap before ", LinkName(link.number()),
                                              ", and the standby waits for a full backup"));
  }
  // Read each time, so that keys rotate without a restart.
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(config_->archive.identity_file));
  store::KvMachine& machine = *storage_->machine;
  ASSIGN_OR_RETURN(const auto entries, reader_.EntriesAfter(machine.applied().index, identities));
  if (entries.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const raft::LogPosition flushed, machine.persisted_applied());
  storage_->log->Release(flushed.index);
  if (IsShortOfSpace(config_->data_dir, config_->min_free_bytes / 2)) {
    return absl::ResourceExhaustedError("the data disk is nearly full");
  }
  storage_->log->Append(entries);
  storage_->log->Sync();
  ApplyEntries(entries, &machine);
  return CheckReplayed(machine, link);
}

}  // namespace server::archive
