// SPDX-License-Identifier: Apache-2.0
//
// driver.h: the raft thread's work: takes events from the inbox, steps the core, and carries out
// its Effects.
//
// All events in the inbox are stepped into one Effects. So they share one fsync. The simulator runs
// the same driver in virtual time.
//
// Threads: RunOnce, StopAll, next_due: the raft thread. status, details: any.

#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <vector>

#include "base/time.h"
#include "raft/core/core.h"
#include "raft/core/invariants.h"
#include "raft/node/answer_queue.h"
#include "raft/node/applier.h"
#include "raft/node/commit_notices.h"
#include "raft/node/inbox.h"
#include "raft/node/log_writer.h"
#include "raft/node/node.h"
#include "raft/node/publish_table.h"
#include "raft/node/read_table.h"
#include "raft/node/role_history.h"
#include "raft/node/sender.h"

namespace raft {

class Driver {
 public:
  // The objects that the driver works with. All must outlive it.
  struct Parts {
    Inbox* inbox;
    Sender* sender;
    LogStore* log;
    LogWriter* log_writer;
    Applier* applier;
    PublishTable* publishes;
    AnswerQueue* answers;  // callbacks of publishes, and of reads that failed
    AnswerQueue* reads;    // reads that may be served; each may be a long scan
    // Runs a read of log entries on another thread. Each peer has one at a time.
    std::function<void(std::function<void()>)> post_fetch;
    SnapshotTransport* snapshots;
    NodeObserver* observer = nullptr;  // may be null
  };

  Driver(const NodeOptions& options, NodeStart start, const Parts& parts, base::TimePoint now,
         std::function<void(const NodeStatus&)> on_status);

  // Handles all events in the inbox, then the tasks that are due.
  void RunOnce(base::TimePoint now);

  // The time at which RunOnce must be called even if no event arrives.
  base::TimePoint next_due() const;
  // Reads of clients need not wake up the raft thread now. They wait for the answer to a request.
  bool reads_can_wait() const;

  // Ends all pending requests: publishes as unknown, or as dropped if they were not proposed yet,
  // and reads as stopped.
  void StopAll();

  NodeStatus status() const;
  NodeDetails details() const;
  const Core& core() const { return core_; }
  // For the log and for tests: the lines of the core's trace, and a callback after each step.
  void set_trace(std::function<void(const std::string&)> trace) {
    core_.set_trace(std::move(trace));
  }
  void set_on_step(std::function<void(const CoreView& before, const Effects&)> on_step) {
    on_step_ = std::move(on_step);
  }

 private:
  void Take(InboxItem item);
  void Hold(WaitingPublish publish);
  void StepPublishes();
  void StepReads();
  void TakeGrants(Effects* effects);
  void Step(Event event);
  void NoteRole();
  void Do(Effects effects);
  void Expire();
  void UpdateStatus();
  void LogHandOver() const;
  void NoticeStandstill(base::Duration late);
  void HandOutAnswers();
  void Refuse(const RefusedPublish& refused);
  void FetchFromDisk(const Fetch& fetch);
  void SendSnapshot(const SnapshotRequest& request);
  void EndIfDiskIsDead();
  base::TimePoint ReadsDue() const;
  void Answer(PublishDone done, PublishOutcome::Kind kind);

  const NodeOptions options_;
  const Parts parts_;
  Core core_;
  // NodeStart::shown, until it is applied.
  LogPosition shown_;
  std::function<void(const NodeStatus&)> on_status_;
  std::function<void(const CoreView&, const Effects&)> on_step_;

  base::TimePoint now_;
  base::TimePoint expire_due_;
  // For EndIfDiskIsDead.
  Index seen_commit_;
  base::TimePoint end_due_ = base::kForever;
  Effects effects_;
  CommitNotices notices_;
  std::vector<AnswerQueue::Answer> answers_;
  std::vector<AnswerQueue::Answer> read_answers_;

  // Publishes that have no id yet, because no leader is known or because the log is busy.
  std::vector<WaitingPublish> held_publishes_;
  size_t held_bytes_ = 0;
  // When the publishes that wait for the log are proposed in any case.
  base::TimePoint propose_due_ = base::kForever;
  // Until then, the leader probably still hands over.
  base::TimePoint refused_until_ = base::TimePoint::min();
  ReadTable reads_;
  Index read_index_;
  uint64_t next_id_;  // the last id of a publish or read; begins with the boot number

  mutable std::mutex status_mutex_;
  NodeStatus status_;
  base::TimePoint leader_due_;
  base::TimePoint heartbeat_due_;
  RoleHistory history_;
  std::vector<NodeId> stepped_back_;
};

}  // namespace raft
