// SPDX-License-Identifier: Apache-2.0

#include "raft/node/log_writer.h"

#include <iterator>
#include <utility>

#include "base/canary.h"

namespace raft {

void LogWriter::Write(Effects* effects) {
  if (effects->write == WriteNumber{} && !effects->release_log && !effects->log_settled) {
    if (effects->send_after_persist.empty()) return;
    // All earlier writes are durable, so the log thread need not wake up for these messages.
    if (barrier_.is_open() || base::Planted("reply-overtakes-write")) {
      return sender_->Send(std::move(effects->send_after_persist));
    }
  }
  barrier_.OnQueued();
  queue_.Push({effects->write, effects->hard_state, effects->restart_log, effects->log_settled,
               std::move(effects->append), std::move(effects->send_after_persist),
               effects->release_log});
}

// Entries that a later write replaces are not written at all. They were not acknowledged yet.
void LogWriter::Join(std::vector<EntryRef> append, std::vector<EntryRef>* joined) const {
  if (append.empty()) return;
  while (!joined->empty() && joined->back()->index >= append.front()->index) joined->pop_back();
  joined->insert(joined->end(), std::make_move_iterator(append.begin()),
                 std::make_move_iterator(append.end()));
}

bool LogWriter::RunOnce() {
  std::vector<Job> jobs = queue_.TakeNow();
  if (jobs.empty()) return false;

  std::optional<HardState> hard_state;
  std::optional<LogPosition> restart_log, log_settled;
  std::vector<EntryRef> entries;
  WriteNumber last_write;
  std::optional<Index> release_log;
  for (Job& job : jobs) {
    if (job.hard_state) hard_state = job.hard_state;
    if (job.log_settled) log_settled = job.log_settled;
    if (job.release_log) release_log = job.release_log;
    if (job.restart_log) {
      restart_log = job.restart_log;
      entries.clear();
    }
    Join(std::move(job.append), &entries);
    if (job.write != WriteNumber{}) last_write = job.write;
  }
  // The term must be durable before its first entry. Otherwise this node could forget the term in a
  // crash, and accept entries of an older leader after that.
  if (hard_state) promises_->SaveHardState(*hard_state);
  if (restart_log) log_->Restart(*restart_log);
  if (!entries.empty()) {
    log_->Append(entries);
    log_->Sync();
  }
  // LogSettled comes after the sync, because the snapshot's position may be among the new entries.
  // It comes before the promises are sent, so that a later loss of the log is recognised as a loss.
  if (log_settled) promises_->LogSettled(*log_settled);
  for (Job& job : jobs) sender_->Send(std::move(job.send_after_persist));
  barrier_.OnDurable(jobs.size());
  if (last_write != WriteNumber{}) inbox_->PushReport(Persisted{last_write});
  if (release_log) inbox_->PushReport(LogReleased{log_->Release(*release_log)});
  return true;
}

}  // namespace raft
