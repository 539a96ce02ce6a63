// SPDX-License-Identifier: Apache-2.0
//
// following.cc: the follower's side of AppendEntries.

#include <algorithm>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {

void Core::OnAppendEntries(const Envelope& envelope) {
  const auto& append = std::get<AppendEntries>(envelope.message);
  HearLeader(envelope);
  if (!catch_up_to_) catch_up_to_ = append.leader_commit;
  CountBacklog(append);
  if (steps_back()) return;

  // Paper, figure 2: reply false if log doesn't contain an entry at prevLogIndex whose term matches
  // prevLogTerm. Entries that are committed here always match the leader's log (paper 5.4.3, leader
  // completeness). So a late message about them is not rejected.
  bool fits = log_.Matches(append.prev_log);
  if (base::Planted("place-before-not-compared")) fits = append.prev_log.index <= log_.last().index;
  if (append.prev_log.index > commit_index_ && !fits) {
    // Send no rejection: the snapshot that is being installed may have the missing entries.
    if (installing_) return;
    SendAfterPersist(envelope.from, AppendEntriesReply{false, Index{}, append.prev_log.index,
                                                       log_.LastPossibleMatch(append.prev_log)});
    return;
  }
  if (WouldLoseCommitted(append.entries)) return Trace("keeps entries that its leader lacks");
  AppendFromLeader(append.entries);
  const Index proven = std::max(append.prev_log.index + append.entries.size(), commit_index_);
  // A message that only raises the commit index needs no reply. If it was also meant as a probe,
  // the leader repeats it, and gets a reply once the commit index has reached matched_index_.
  const bool only_commits = append.entries.empty() && proven <= matched_index_ &&
                            std::min(append.leader_commit, matched_index_) > commit_index_;
  matched_index_ = std::max(matched_index_, proven);
  // Paper, figure 2: set commitIndex = min(leaderCommit, index of last new entry).
  if (base::Planted("commit-beyond-proven")) matched_index_ = log_.last().index;
  CommitUpTo(std::min(append.leader_commit, matched_index_));
  VoteAgainIfComplete();
  if (only_commits) return;
  SendAfterPersist(envelope.from, AppendEntriesReply{true, matched_index_, Index{}, {}});
}

bool Core::WouldLoseCommitted(const std::vector<EntryRef>& entries) const {
  const auto own = committed_.find(options_.self);
  return own != committed_.end() && std::ranges::any_of(entries, [&](const EntryRef& entry) {
           return entry->index <= own->second.index &&
                  log_.TermAt(entry->index).value_or(entry->term) != entry->term;
         });
}

// Paper, figure 2: if an existing entry conflicts with a new one (same index but different
// terms), delete the existing entry and all that follow it; append any new entries not already
// in the log.
void Core::AppendFromLeader(const std::vector<EntryRef>& entries) {
  for (const EntryRef& entry : entries) {
    // Entries up to the base are committed, and so equal to the leader's (paper 5.4.3).
    bool is_known = entry->index <= log_.base().index || log_.Matches(entry->position());
    if (base::Planted("append-always-cuts")) is_known = entry->index <= commit_index_;
    if (is_known) continue;
    if (base::Planted("conflicting-tail-kept") && entry->index <= log_.last().index) continue;
    if (entry->index <= log_.last().index) TruncateFrom(entry->index);
    BeginWrite();
    outstanding_writes_.back().last_index = entry->index;
    effects_->append.push_back(entry);
    log_.Append(entry);
    AdoptConfiguration(*entry);
  }
}

// Raises the commit index to `index` if that is higher, and hands out the entries that may now be
// applied. Requires: the log up to `index` equals the leader's.
void Core::CommitUpTo(Index index) {
  if (index <= commit_index_) return;
  CHECK_LE(index, log_.last().index);
  commit_index_ = index;
  HandOutCommitted();
}

// A new leader's commit index may lag until an entry of its term is committed.
void Core::UpdateBehind() {
  if (state_lost_ || steps_back()) {
    is_behind_ = true;
    catch_up_to_.reset();
  } else if (is_behind_ && (is_leader() || (catch_up_to_ && last_applied_ >= *catch_up_to_))) {
    is_behind_ = log_.TermAt(last_applied_) != current_term();
  }
}

}  // namespace raft
