// SPDX-License-Identifier: Apache-2.0

#include "server/disk/upkeep.h"
#include "base/log_values.h"

#include <algorithm>
#include <utility>

#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"

namespace server {
namespace {

// The number of changes that one step of the background compaction visits.
constexpr size_t kCompactStepRecords = 2000;
// One step counts several hundred keys.
constexpr int kCountSteps = 20;
constexpr base::Duration kPause = std::chrono::milliseconds(50);
constexpr base::Duration kTurnTime = std::chrono::milliseconds(400);
constexpr base::Duration kLookInterval = std::chrono::milliseconds(500);
// The free space is checked often, because a disk can fill at hundreds of MiB per second.
constexpr base::Duration kSpaceLookInterval = std::chrono::milliseconds(50);

constexpr base::Duration kReclaimPause = std::chrono::milliseconds(250);
// While compactions follow each other more closely, more values of a file will die soon.
constexpr base::Duration kCalmAfter = std::chrono::seconds(30);

constexpr size_t kPrefixesMax = 20;
constexpr base::Duration kPrefixesPause = std::chrono::minutes(1);

// The pauses of a member without writes.
constexpr base::Duration kRest = std::chrono::seconds(1);
constexpr base::Duration kSpaceRest = std::chrono::milliseconds(250);
constexpr base::Duration kReclaimRest = std::chrono::seconds(2);

// Unlike NodeStatus::steps_back, this stays true during an election.
bool TakesNoEntries(const raft::NodeStatus& status) {
  return status.room == raft::DiskRoom::kFull && !status.quorum_lacks_room;
}

// True if the log costs more than a new snapshot, or takes space that the voters may need.
bool IsLogLong(const Storage& storage, uint64_t min_free_bytes) {
  constexpr uint64_t kShortLogBytes = 1 << 30;
  return storage.log->bytes() > kShortLogBytes + storage.machine->physical_bytes() ||
         IsShortOfSpace(storage.directory->path(), min_free_bytes);
}

}  // namespace

Upkeep::Upkeep(const Config& config, Storage* storage, raft::Node* node, SpaceWatch* space,
               NoSpaceAlarm* alarm, CompactionWaiters* compactions)
    : request_timeout_(config.RequestTimeout()),
      min_free_bytes_(config.min_free_bytes),
      log_reserve_follows_store_(config.log_reserve_follows_store),
      backlog_bytes_(config.archive.backlog_bytes),
      is_standby_(config.IsStandby()),
      storage_(storage),
      node_(node),
      compactions_(compactions),
      space_(space),
      alarm_(alarm),
      auto_compaction_(
          *ParseAutoCompaction(config.auto_compaction_mode, config.auto_compaction_retention)),
      scrub_({config.scrub_rate_bytes, config.scrub_pause}, storage->machine.get()) {}

void Upkeep::Start(const base::Clock* clock) {
  rounds_.Repeat("upkeep", [this, clock] { return Once(clock->Now()); }, kRest);
  space_checks_.Repeat("space", [this, clock] { return CheckSpace(clock->Now()); }, kSpaceRest);
  segments_.Repeat("log spare", [this] { return PrepareSegment(); }, base::Worker::kUntilWoken);
  reclaims_.Repeat("reclaim", [this, clock] { return Reclaim(clock->Now()); }, kReclaimRest);
}

void Upkeep::KeepAwake() {
  for (base::Worker* worker : Workers()) worker->KeepAwake();
}

void Upkeep::Stop() {
  for (base::Worker* worker : Workers()) worker->Stop();
}

void Upkeep::Join() {
  for (base::Worker* worker : Workers()) worker->Join();
}

base::Duration Upkeep::PrepareSegment() {
  // A spare segment must not take the last free space. A flush at that moment would end the
  // process.
  constexpr uint64_t kFlushBytes = 64 << 20;
  const absl::StatusOr<DiskSpace> space = ReadDiskSpace(storage_->directory->path());
  if (space.ok() && space->free_bytes < store::RaftLogOptions().segment_bytes + kFlushBytes) {
    segments_.KeepAwake();
    return kPause;
  }
  const absl::Status spare = storage_->log->PrepareSegment();
  LOG_IF(WARNING, !spare.ok()) << "log segment not prepared error="
                               << base::Quoted(spare.message());
  return kPause;
}

base::Duration Upkeep::Once(base::TimePoint now) {
  storage_->log->CloseReleased();
  // Calls that wait for a compaction must end in time, even if the state is lost.
  compactions_->EndFinished(storage_->machine->dropped_to(), now);
  // A lost state needs no upkeep. On a full disk, a flush would end the process.
  if (storage_->machine->lost() || TakesNoEntries(node_->status())) return kPause;
  const bool waits = WaitsForItsTurn(now);
  const auto more = storage_->machine->CompactStep(kCompactStepRecords, /*may_flush=*/!waits);
  LOG_IF(ERROR, !more.ok()) << "compaction failed error=" << base::Quoted(more.status().message());
  storage_->machine->SettleIfDue();
  bool counting = true;
  for (int i = 0; counting && i < kCountSteps; ++i) counting = storage_->machine->CountStep();
  if (!waits) storage_->machine->FlushIfDue(now);
  const bool scrubbing = scrub_.Step(now);
  if (scrub_.is_in_pass()) rounds_.KeepAwake();
  if (now >= look_due_) {
    look_due_ = now + kLookInterval;
    ReleaseLog();
    storage_->machine->CheckFiles().IgnoreError();  // damage makes the state count as lost
    if (state_is_current_ && !storage_->machine->fenced()) CompactIfDue(now);
  }
  if (storage_->machine->dropped_to() < storage_->machine->compact_revision()) KeepAwake();
  return counting || scrubbing || (more.ok() && *more) ? base::Duration::zero() : kPause;
}

bool Upkeep::WaitsForItsTurn(base::TimePoint now) {
  if (!storage_->machine->IsLargeFlushDue()) {
    turn_at_.reset();
  } else if (!turn_at_.has_value()) {
    const auto is_before = [self = storage_->identity().member_id()](const store::Member& member) {
      return member.id() < self;
    };
    turn_at_ =
        now + kTurnTime * std::ranges::count_if(storage_->machine->membership().members, is_before);
  }
  return turn_at_ > now;
}

base::Duration Upkeep::CheckSpace(base::TimePoint now) {
  if (is_standby_) return std::chrono::hours(1);
  const raft::DiskRoom before = space_->room();
  const absl::Status checked = space_->Check();
  LOG_IF_EVERY_N(WARNING, !checked.ok(), 200)
      << "free space unknown error=" << base::Quoted(checked.message());
  if (space_->room() != before) node_->Report(raft::DiskChecked{space_->room()});
  const bool steps_back = TakesNoEntries(node_->status());
  if (std::exchange(steps_back_, steps_back) != steps_back && steps_back) {
    LOG(WARNING)
        << "member steps back cause=\"its disk is full\" effect=\"it serves no clients and "
           "takes no entries until it has room. The other members go on\"";
  }
  if (state_is_current_ && !steps_back && !storage_->machine->lost()) alarm_->Update(now);
  return kSpaceLookInterval;
}

base::Duration Upkeep::Reclaim(base::TimePoint now) {
  MeasurePrefixesIfDue(now);
  const int64_t dropped_to = storage_->machine->dropped_to();
  if (std::exchange(dropped_to_, dropped_to) != dropped_to) dropped_at_ = now;
  store::ReclaimLimits limits;
  if (now >= dropped_at_ + kCalmAfter) limits.dead_share = 1.0 / 3;
  if (const auto space = ReadDiskSpace(storage_->directory->path()); space.ok()) {
    // The rest is for flushes and the log.
    limits.room_bytes = space->free_bytes / 4 * 3;
    if (space->free_bytes < 2 * min_free_bytes_) limits.dead_share = 1.0 / 16;
  }
  const auto more = storage_->machine->ReclaimStep(limits);
  LOG_IF(ERROR, !more.ok()) << "space not freed error=" << base::Quoted(more.status().message());
  return more.ok() && *more ? base::Duration::zero() : kReclaimPause;
}

void Upkeep::MeasurePrefixesIfDue(base::TimePoint now) {
  if (now < prefixes_due_ || storage_->machine->lost()) return;
  prefixes_due_ = now + kPrefixesPause;
  std::vector<store::PrefixSize> prefixes = storage_->machine->LargestPrefixes(kPrefixesMax);
  std::lock_guard lock(mutex_);
  prefixes_ = std::move(prefixes);
}

std::vector<store::PrefixSize> Upkeep::prefixes() const {
  std::lock_guard lock(mutex_);
  return prefixes_;
}

void Upkeep::ReleaseLog() {
  if (log_reserve_follows_store_) {
    storage_->log->LimitReserve(
        std::max(storage_->machine->logical_bytes() / 2, store::RaftLogOptions().segment_bytes));
  }
  const auto flushed = storage_->machine->persisted_applied();
  // The node of a standby does not run.
  if (!flushed.ok() || is_standby_) return;
  raft::Index through = flushed->index;
  if (storage_->log->bytes() < backlog_bytes_ &&
      !IsShortOfSpace(storage_->directory->path(), min_free_bytes_)) {
    through = std::min(through, raft::Index(kept_after_));
  }
  // Repeated, because entries that were kept for a slow peer can be released when it has caught up.
  node_->Report(raft::StateFlushed{through, IsLogLong(*storage_, min_free_bytes_)});
}

void Upkeep::CompactIfDue(base::TimePoint now) {
  const raft::NodeStatus status = node_->status();
  const auto revision = auto_compaction_.DueRevision(now, storage_->machine->revision(),
                                                     storage_->machine->compact_revision(),
                                                     status.leader == status.self);
  if (!revision.has_value()) return;
  LOG(INFO) << "auto compaction revision=" << *revision;
  etcdserverpb::InternalRaftRequest request;
  request.mutable_compaction()->set_revision(*revision);
  node_->Publish(request.SerializeAsString(), now + request_timeout_,
                 [](const raft::PublishOutcome&) {});
}

}  // namespace server
