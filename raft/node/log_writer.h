// SPDX-License-Identifier: Apache-2.0
//
// log_writer.h: the log thread's work.
//
// Joins the queued writes and makes them durable with one fsync. Then it sends the messages that
// depend on them, and reports a Persisted event. Writes keep their order. It also releases the part
// of the log that is no longer needed.
//
// Threads: Write from the raft thread; RunOnce on the log thread.
// Errors:  none. If the disk refuses a write, the process ends.

#pragma once

#include <optional>
#include <vector>

#include "base/batch_queue.h"
#include "raft/core/effects.h"
#include "raft/node/inbox.h"
#include "raft/node/log_barrier.h"
#include "raft/node/ports.h"
#include "raft/node/sender.h"

namespace raft {

class LogWriter {
 public:
  LogWriter(LogStore* log, PromiseStore* promises, Sender* sender, Inbox* inbox,
            LogBarrier* barrier = nullptr)
      : log_(log),
        promises_(promises),
        sender_(sender),
        inbox_(inbox),
        barrier_(barrier != nullptr ? *barrier : own_barrier_) {}

  // Queues the hard state and entries of *effects, and the messages that must wait for their write.
  void Write(Effects* effects);

  // Does all queued jobs. False if there were none.
  bool RunOnce();

  void Wait() { queue_.Wait(); }
  void Close() { queue_.Close(); }
  bool closed() const { return queue_.closed(); }

 private:
  struct Job {
    WriteNumber write;
    std::optional<HardState> hard_state;
    std::optional<LogPosition> restart_log;
    std::optional<LogPosition> log_settled;
    std::vector<EntryRef> append;
    std::vector<Envelope> send_after_persist;
    std::optional<Index> release_log;
  };
  void Join(std::vector<EntryRef> append, std::vector<EntryRef>* joined) const;

  LogStore* const log_;
  PromiseStore* const promises_;
  Sender* const sender_;
  Inbox* const inbox_;
  LogBarrier own_barrier_;
  // Counts each job until its messages are sent.
  LogBarrier& barrier_;
  base::BatchQueue<Job> queue_;
};

}  // namespace raft
