// SPDX-License-Identifier: Apache-2.0

#include "raft/node/driver.h"
#include "base/log_values.h"

#include <algorithm>
#include <utility>

#include "base/canary.h"
#include "base/end_process.h"
#include "glog/logging.h"

namespace raft {
namespace {

using std::chrono::milliseconds;

constexpr base::Duration kExpireInterval = milliseconds(50);
// Timeouts are answered this long after the deadline. If etcd's Go client receives a timeout before
// its own deadline has passed, it sends the write again. Without this delay, a small difference
// between two clocks would cause that.
constexpr base::Duration kTimeoutDelay = milliseconds(5);
// A slow disk delays the replication of a publish by at most this time.
constexpr base::Duration kGroupWaitMax = milliseconds(3);
constexpr base::Duration kReadWaitMin = milliseconds(3);
// A leader that hands over refuses publishes. They are forwarded again after this time.
constexpr base::Duration kTransferWait = milliseconds(5);

// An id is the boot number, followed by a counter of this many bits. That is enough for a million
// ids a second for twelve days.
constexpr int kCounterBits = 40;
// The size of one disk read for a slow peer.
constexpr size_t kFetchBytesMax = 1 << 20;

CoreOptions ToCoreOptions(const NodeOptions& options, const NodeStart& start) {
  CoreOptions core;
  core.boot = Boot(start.boot_count);
  core.self = options.self;
  core.configuration = Configuration(options.voters);
  core.bootstrap_command = options.bootstrap_command;
  core.heartbeat_interval = options.heartbeat_interval;
  core.election_timeout = options.election_timeout;
  core.avoids_leadership = options.avoids_leadership;
  core.apply_gap_max = options.apply_gap_max;
  core.append_bytes_max = options.append_bytes_max;
  core.in_flight_messages_max = options.in_flight_messages_max;
  core.log_cache_bytes_max = options.log_cache_bytes_max;
  core.applying_bytes_max = options.applying_bytes_max;
  core.uncommitted_bytes_max = options.applying_bytes_max;
  core.waiting_bytes_max = 2 * options.inbox_bytes_max;
  // A peer drops what does not fit into its inbox.
  core.in_flight_bytes_max = std::min(core.in_flight_bytes_max, options.inbox_bytes_max / 2);
  core.random_seed = options.random_seed;
  return core;
}

CoreStart ToCoreStart(NodeStart start) {
  return {start.hard_state,
          Log(start.log_base, std::move(start.term_runs), start.last_index, start.tail),
          start.applied.index,
          std::move(start.configurations),
          start.digest,
          start.state_lost};
}

}  // namespace

Driver::Driver(const NodeOptions& options, NodeStart start, const Parts& parts, base::TimePoint now,
               std::function<void(const NodeStatus&)> on_status)
    : options_(options),
      parts_(parts),
      core_(ToCoreOptions(options, start), ToCoreStart(start), now),
      shown_(start.shown),
      on_status_(std::move(on_status)),
      now_(now),
      expire_due_(now + kExpireInterval),
      next_id_(start.boot_count << kCounterBits) {
  status_.self = options_.self;
  status_.is_learner = core_.configuration().IsLearner(options_.self);
  status_.leader_lost_at = now;
  NoteRole();
  UpdateStatus();
}

void Driver::RunOnce(base::TimePoint now) {
  const base::Duration late = now - next_due();
  now_ = std::max(now, now_);
  NoticeStandstill(late);
  // Events come before tasks that are due. After a pause of this process, the leader's heartbeats
  // in the inbox are handled before an election may start.
  for (InboxItem& item : parts_.inbox->TakeNow()) Take(std::move(item));
  if (core_.next_due() <= now_) Step(Tick{});
  StepPublishes();
  StepReads();
  Do(std::exchange(effects_, Effects()));
  UpdateStatus();
  if (now_ >= expire_due_) Expire();
  HandOutAnswers();
}

// If this call is a heartbeat interval late, the process was paused.
void Driver::NoticeStandstill(base::Duration late) {
  if (late < options_.heartbeat_interval) return;
  if (parts_.observer != nullptr && core_.role() == Role::kLeader) parts_.observer->OnLateLeader();
  Step(StoodStill{late});
}

void Driver::HandOutAnswers() {
  parts_.answers->Push(std::exchange(answers_, {}));
  parts_.reads->Push(std::exchange(read_answers_, {}));
}

base::TimePoint Driver::next_due() const {
  // If no request can expire, the next heartbeat wakes this thread soon enough.
  const bool is_idle =
      held_publishes_.empty() && reads_.size() == 0 && parts_.publishes->size() == 0;
  const base::TimePoint expire_due = expire_due_ + (is_idle ? kExpireInterval : base::Duration());
  return std::min({core_.next_due(), expire_due, propose_due_, notices_.next_due(),
                   reads_can_wait() ? ReadsDue() : base::kForever});
}

void Driver::Take(InboxItem item) {
  if (auto* publish = std::get_if<WaitingPublish>(&item)) {
    Hold(std::move(*publish));
  } else if (auto* read = std::get_if<WaitingRead>(&item)) {
    // Reads that wait for a read thread count too.
    if (reads_.size() + parts_.reads->size() >= options_.inbox_publishes_max) {
      answers_.push_back([done = std::move(read->done)] { done(ReadOutcome::kRefused); });
    } else {
      reads_.Add(std::move(*read));
    }
  } else {
    Step(std::get<Event>(std::move(item)));
  }
}

// Publishes that wait for a leader or for their result are limited in the same way as the inbox.
void Driver::Hold(WaitingPublish publish) {
  const size_t waiting = held_publishes_.size() + parts_.publishes->size();
  const size_t bytes = CountedBytes(publish.command.size(), options_.inbox_bytes_max);
  if (waiting >= options_.inbox_publishes_max || held_bytes_ + bytes > options_.inbox_bytes_max) {
    return Answer(std::move(publish.done), PublishOutcome::Kind::kRefused);
  }
  held_bytes_ += bytes;
  held_publishes_.push_back(std::move(publish));
}

void Driver::Step(Event event) {
  if (on_step_) {
    const CoreView before = CoreView::Of(core_);
    core_.Step(now_, std::move(event), &effects_);
    on_step_(before, effects_);
  } else {
    core_.Step(now_, std::move(event), &effects_);
  }
  NoteRole();
}

void Driver::NoteRole() {
  history_.Note(now_, {core_.role(), core_.current_term(),
                       core_.hard_state().voted_for.value_or(kNobody), core_.leader()});
}

// Gives ids to all waiting publishes and passes them to the core as one event.
void Driver::StepPublishes() {
  propose_due_ = base::kForever;
  // During a leadership transfer, publishes wait for the next leader.
  const NodeId leader = core_.leader();
  if (held_publishes_.empty() || leader == kNobody || core_.transferring()) return;
  // After a start, the leader's messages can arrive before this member has connected to the leader.
  // A publish that is forwarded too early is lost, and its client waits until the deadline.
  if (leader != options_.self && !parts_.sender->Reaches(leader)) return;
  if (now_ < refused_until_) {
    propose_due_ = refused_until_;
    return;
  }
  // Publishes that arrive during a write of the log join the next one. So they share their
  // messages too, not only their sync.
  const auto writes_since = core_.oldest_write_at();
  if (writes_since && effects_.append.empty() && now_ < *writes_since + kGroupWaitMax) {
    propose_due_ = *writes_since + kGroupWaitMax;
    return;
  }
  Publish publish;
  held_bytes_ = 0;
  for (WaitingPublish& waiting : std::exchange(held_publishes_, {})) {
    const PublishId id(++next_id_);
    // The copy is for the next leader, in case this one ends before it has committed the write.
    const bool is_kept = leader != options_.self && waiting.kind == EntryKind::kCommand;
    publish.proposals.push_back({id, is_kept ? waiting.command : std::exchange(waiting.command, {}),
                                 waiting.kind, waiting.based_on, waiting.deadline});
    parts_.publishes->Add(id, core_.current_term(), std::move(waiting));
  }
  Step(std::move(publish));
}

void Driver::StepReads() {
  // First, because an answer to the last request makes room for the next one.
  TakeGrants(&effects_);
  const NodeId leader = core_.leader();
  // A new leader does not know the requests to the last one.
  if (leader != status_.leader || core_.current_term() != status_.term) reads_.AskAllAgain();
  if (!reads_.has_waiting() || leader == kNobody || reads_can_wait()) return;
  // As for publishes: a request would be lost before this member has connected to the leader.
  if (leader != options_.self && !parts_.sender->Reaches(leader)) return;
  const ReadId id(++next_id_);
  reads_.Asked(id, now_);
  Step(ReadRequest{id});
}

void Driver::TakeGrants(Effects* effects) {
  for (const ReadGrant& grant : std::exchange(effects->reads, {})) {
    reads_.OnGrant(grant);
    read_index_ = std::max(read_index_, grant.read_index);
  }
}

// Later reads wait for an answer only briefly: the link may be long, or the answer lost.
base::TimePoint Driver::ReadsDue() const {
  return reads_.unanswered_since() + std::max(kReadWaitMin, core_.round_trip() / 8);
}

bool Driver::reads_can_wait() const { return now_ < ReadsDue(); }

// Carries out the effects, in the order given in effects.h.
void Driver::Do(Effects effects) {
  parts_.sender->Send(notices_.Filter(now_, std::move(effects.send_now)));
  parts_.log_writer->Write(&effects);
  if (!effects.apply.empty()) parts_.applier->Hand(std::move(effects.apply));
  TakeGrants(&effects);
  const bool early = base::Planted("read-before-applied");
  reads_.TakeReady(early ? core_.commit_index() + 1'000'000 : core_.last_applied(), &read_answers_);
  for (const RefusedPublish& refused : effects.refused) Refuse(refused);
  for (const Fetch& fetch : effects.fetches) FetchFromDisk(fetch);
  for (const StagedSnapshot& staged : effects.staged) {
    if (staged.install) {
      parts_.applier->Install(staged.staged);
    } else {
      parts_.snapshots->Discard(staged.staged);
    }
  }
  for (const SnapshotRequest& request : effects.snapshots) SendSnapshot(request);
  if (effects.state_differs) {
    LOG(ERROR) << "state differs from a quorum action=\"gets a snapshot from another member\"";
    parts_.applier->DeclareLost(absl::DataLossError("it differs from that of a quorum"));
  }
  LOG_IF(ERROR, effects.acknowledged_is_gone)
      << "acknowledged entries missing cause=\"the disk lost synced data, or the data directory is "
         "an older copy\" action=\"abstains from voting until it has them again\"";
}

void Driver::SendSnapshot(const SnapshotRequest& request) {
  Inbox* inbox = parts_.inbox;
  auto done = [inbox, peer = request.peer](absl::StatusOr<LogPosition> position) {
    LOG_IF(WARNING, !position.ok()) << "snapshot not sent peer=" << peer
                                    << " error=" << base::Quoted(position.status().message());
    inbox->PushReport(SnapshotSent{peer, position.ok(), position.ok() ? *position : LogPosition{}});
  };
  parts_.snapshots->SendSnapshot(request.peer, request.term, std::move(done));
}

void Driver::Refuse(const RefusedPublish& refused) {
  WaitingPublish publish = parts_.publishes->Take(refused.id);
  PublishDone& done = publish.done;
  if (!done) return;
  using Kind = PublishOutcome::Kind;
  switch (refused.reason) {
    case RefusalReason::kNoLeader:
    case RefusalReason::kNotLeader:
      if (publish.command.empty()) return Answer(std::move(done), Kind::kDropped);
      propose_due_ = refused_until_ = now_ + kTransferWait;
      return Hold(std::move(publish));
    case RefusalReason::kTooMany:
      return Answer(std::move(done), Kind::kRefused);
    case RefusalReason::kConfigurationChanged:
      return Answer(std::move(done), Kind::kConfigurationChanged);
    case RefusalReason::kLearnerNotReady:
      return Answer(std::move(done), Kind::kLearnerNotReady);
    case RefusalReason::kBadConfiguration:
      return Answer(std::move(done), Kind::kBadConfiguration);
  }
}

// Always answers with a Fetched event, which is empty if the disk read fails. The core has one such
// request for each peer at a time.
void Driver::FetchFromDisk(const Fetch& fetch) {
  Inbox* inbox = parts_.inbox;
  LogStore* log = parts_.log;
  parts_.post_fetch([inbox, log, fetch] {
    absl::StatusOr<std::vector<EntryRef>> entries = log->Read(fetch.from, kFetchBytesMax);
    if (!entries.ok()) {
      LOG(ERROR) << "log not readable from_index=" << fetch.from << " peer=" << fetch.peer
                 << " error=" << base::Quoted(entries.status().message());
      entries = std::vector<EntryRef>();
    }
    inbox->PushReport(Fetched{fetch.peer, fetch.from, *std::move(entries)});
  });
}

void Driver::Answer(PublishDone done, PublishOutcome::Kind kind) {
  answers_.push_back([done = std::move(done), kind] { done({kind, {}}); });
}

// Ends the process if the disk has not finished a write for a long time, while the others commit.
// Such a disk rarely recovers, and its clients are better off elsewhere. Shared storage stops and
// returns at slightly different moments, so commits near either end of a stall prove nothing.
void Driver::EndIfDiskIsDead() {
  const base::Duration limit = options_.disk_stall_max;
  const auto asked_at = core_.oldest_write_at();
  const bool others_commit =
      std::exchange(seen_commit_, core_.cluster_commit()) < core_.cluster_commit();
  if (limit == base::Duration::zero() || !asked_at || now_ < *asked_at + limit / 4 ||
      core_.is_needed()) {
    end_due_ = base::kForever;
    return;
  }
  // Its reads wait for an entry that a quorum has. So only a minority can end in this way.
  const bool is_stuck =
      core_.cluster_commit() > std::max(core_.last_applied(), core_.persisted_index());
  if (others_commit || is_stuck) end_due_ = std::min(end_due_, now_ + limit / 2);
  if (now_ < std::max(end_due_, *asked_at + limit)) return;
  const auto waited = std::chrono::duration_cast<std::chrono::seconds>(now_ - *asked_at);
  base::EndProcess("the disk below the data directory has not finished a write for " +
                   std::to_string(waited.count()) + " s: this member stops");
}

void Driver::Expire() {
  expire_due_ = now_ + kExpireInterval;
  EndIfDiskIsDead();
  base::TimePoint expired_at = now_ - kTimeoutDelay;
  if (base::Planted("timeout-before-deadline")) expired_at = now_ + milliseconds(20);
  for (WaitingPublish& pending : parts_.publishes->TakeExpired(expired_at)) {
    Answer(std::move(pending.done), PublishOutcome::Kind::kTimedOut);
  }
  const auto expired =
      std::stable_partition(held_publishes_.begin(), held_publishes_.end(),
                            [&](const WaitingPublish& w) { return w.deadline > expired_at; });
  for (auto waiting = expired; waiting != held_publishes_.end(); ++waiting) {
    held_bytes_ -= CountedBytes(waiting->command.size(), options_.inbox_bytes_max);
    const bool waited_for_log = propose_due_ != base::kForever;
    Answer(std::move(waiting->done),
           waited_for_log ? PublishOutcome::Kind::kTimedOut : PublishOutcome::Kind::kNoLeader);
  }
  held_publishes_.erase(expired, held_publishes_.end());
  // A needless repetition does no harm: the late answer still counts.
  reads_.AskStaleAgain(now_ - options_.election_timeout / 2);
  reads_.TakeExpired(expired_at, core_.leader() != kNobody, &answers_);
}

void Driver::StopAll() {
  for (WaitingPublish& pending : parts_.publishes->TakeAll()) {
    Answer(std::move(pending.done), PublishOutcome::Kind::kUnknown);
  }
  for (InboxItem& item : parts_.inbox->TakeNow()) {
    if (auto* publish = std::get_if<WaitingPublish>(&item)) {
      held_publishes_.push_back(std::move(*publish));
    } else if (auto* read = std::get_if<WaitingRead>(&item)) {
      reads_.Add(std::move(*read));
    }
  }
  for (WaitingPublish& waiting : std::exchange(held_publishes_, {})) {
    Answer(std::move(waiting.done), PublishOutcome::Kind::kDropped);
  }
  reads_.TakeAll(ReadOutcome::kStopped, &answers_);
  HandOutAnswers();
}

void Driver::UpdateStatus() {
  NodeStatus next = status_;
  next.role = core_.role();
  next.term = core_.current_term();
  next.leader = core_.leader();
  next.commit_index = core_.commit_index();
  next.applied_index = core_.last_applied();
  next.persisted_index = core_.persisted_index();
  next.last_index = core_.log().last().index;
  next.read_index = read_index_;
  next.commit_wait = core_.commit_wait();
  next.abstaining = core_.hard_state().abstaining;
  next.has_later_boot = core_.has_later_boot();
  next.state_lost = core_.state_lost();
  next.is_behind = core_.is_behind();
  if (next.is_behind && shown_ != LogPosition{}) {
    const Term term = core_.log().TermAt(next.applied_index).value_or(Term{});
    next.lacks_shown = LogPosition{term, next.applied_index} < shown_;
  } else {
    next.lacks_shown = false;
    shown_ = {};
  }
  next.room = core_.room();
  next.quorum_lacks_room = core_.quorum_lacks_room();
  next.steps_back = core_.steps_back() && next.leader != kNobody;
  next.is_learner = core_.configuration().IsLearner(options_.self);
  next.transferring = core_.transferring();
  next.round_trip = core_.round_trip();
  next.election_timeout = core_.election_timeout();
  next.unrivalled_until = core_.unrivalled_until();
  next.transfer_timeout = core_.transfer_timeout();
  const bool leader_changed = next.leader != status_.leader || next.term != status_.term;
  const bool changed =
      leader_changed || next.role != status_.role || next.has_later_boot != status_.has_later_boot;
  if (status_.leader != kNobody && next.leader == kNobody) next.leader_lost_at = now_;
  if (next.transferring && !status_.transferring) LogHandOver();
  // Reports show it as the time of an election.
  const bool stands = next.role != Role::kLeader && core_.MayStand();
  const base::TimePoint leader_due = stands ? core_.next_due() : base::kForever;
  {
    std::lock_guard lock(status_mutex_);
    status_ = next;
    leader_due_ = leader_due;
    heartbeat_due_ = core_.heartbeat_due();
    history_.Commit();
    stepped_back_.clear();
    for (const auto& [peer, progress] : core_.progress()) {
      if (core_.HasSteppedBack(peer)) stepped_back_.push_back(peer);
    }
  }
  if (changed && on_status_) on_status_(next);
}

void Driver::LogHandOver() const {
  std::string why = options_.avoids_leadership ? "it avoids leadership" : "requested";
  if (core_.state_lost()) {
    why = "its state is lost";
  } else if (core_.room() != DiskRoom::kEnough) {
    why = "its disk is nearly full";
  } else if (core_.commit_wait() == CommitWait::kOwnDisk) {
    const auto waited = std::chrono::duration_cast<milliseconds>(now_ - *core_.oldest_write_at());
    why = "its disk has not finished a write for " + std::to_string(waited.count()) + " ms";
  }
  LOG(WARNING) << "leadership transfer started cause=" << base::Quoted(why);
}

NodeStatus Driver::status() const {
  std::lock_guard lock(status_mutex_);
  return status_;
}

NodeDetails Driver::details() const {
  std::lock_guard lock(status_mutex_);
  return {status_, leader_due_, heartbeat_due_, history_.changes(), stepped_back_};
}

}  // namespace raft
