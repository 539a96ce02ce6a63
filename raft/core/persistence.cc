// SPDX-License-Identifier: Apache-2.0
//
// persistence.cc: which entries are durable on this disk, and what follows from that: which entries
// may be applied, and whether this node may vote.

#include <algorithm>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {
namespace {

constexpr size_t kIdleCacheBytes = 2 << 20;

}  // namespace

// This Effects must be written to disk, so it gets a write number.
void Core::BeginWrite() {
  if (effects_->write == WriteNumber{}) {
    effects_->write = ++last_write_;
    outstanding_writes_.push_back({last_write_, Index{}, std::nullopt, now_});
  }
  CHECK_EQ(effects_->write, outstanding_writes_.back().number);
}

void Core::PersistHardState() {
  BeginWrite();
  effects_->hard_state = hard_state_;
  if (base::Planted("vote-not-persisted")) effects_->hard_state->voted_for.reset();
  if (base::Planted("older-term-persisted")) effects_->hard_state->current_term = log_.last().term;
  outstanding_writes_.back().hard_state_term = current_term();
}

// Truncates the log where it differs from the leader's. The removed entries no longer count as
// persisted. `last_index` of each write under way is lowered too: when that write ends, it must not
// confirm the new entries that now have the same indexes (etcd-io/raft, "append ABA race").
void Core::TruncateFrom(Index first) {
  CHECK_GT(first, commit_index_) << "a committed entry would be overwritten";
  log_.TruncateFrom(first);
  CutConfigurations(first);
  while (!effects_->append.empty() && effects_->append.back()->index >= first) {
    effects_->append.pop_back();
  }
  persisted_index_ = std::min(persisted_index_, first - 1);
  matched_index_ = std::min(matched_index_, first - 1);
  for (OutstandingWrite& write : outstanding_writes_) {
    write.last_index = std::min(write.last_index, first - 1);
  }
}

void Core::OnPersisted(WriteNumber write) {
  last_sync_ = now_ - oldest_write_at().value_or(now_);
  bool own_vote_is_durable = false;
  while (!outstanding_writes_.empty() && outstanding_writes_.front().number <= write) {
    const OutstandingWrite& done = outstanding_writes_.front();
    persisted_index_ = std::max(persisted_index_, done.last_index);
    if (done.hard_state_term == current_term()) own_vote_is_durable = true;
    outstanding_writes_.pop_front();
  }
  CHECK_LE(persisted_index_, log_.last().index);
  FreeApplied();
  if (own_vote_is_durable) OnVoteDurable();
  if (is_leader()) AdvanceCommit();
  VoteAgainIfComplete();
  HandOutCommitted();
}

// Entries are evicted from memory once they are applied and durable. If applying is slow or the
// state is lost, committed and durable entries are evicted too, but only above twice the limit.
// They are read from disk again when they are needed.
void Core::EvictLog() {
  Index unneeded = std::min(last_applied_, persisted_index_);
  log_.Evict(unneeded, options_.log_cache_bytes_max);
  // Only a peer that lags needs many of these entries.
  for (const auto& [peer, progress] : this->progress())
    unneeded = std::min(unneeded, progress.match_index);
  log_.Evict(unneeded, std::min(options_.log_cache_bytes_max, kIdleCacheBytes));
  log_.Evict(std::min(commit_index_, persisted_index_), 2 * options_.log_cache_bytes_max);
}

// A committed command is durable on a quorum, so it need not wait for this disk. Other entries do:
// the server writes files for them, and leases rely on an applied term being durable here.
bool Core::MayApply(const Entry& entry) const {
  return entry.index <= persisted_index_ ||
         (entry.kind == EntryKind::kCommand && log_.TermAt(persisted_index_) == entry.term);
}

void Core::FreeApplied() {
  while (!applying_.empty() &&
         applying_.front().first <= std::min(last_applied_, persisted_index_)) {
    applying_bytes_ -= applying_.front().second;
    applying_.pop_front();
  }
  EvictLog();
}

// The state machine gets no more entries than `applying_bytes_max`.
void Core::HandOutCommitted() {
  bool installing = installing_;
  if (base::Planted("applies-while-installing")) installing = false;
  if (installing || state_lost_) return;
  while (handed_out_ < commit_index_ && applying_bytes_ < options_.applying_bytes_max) {
    const Index next = handed_out_ + 1;
    if (!log_.InMemory(next)) {
      // The entry was evicted from memory. That can happen if applying is slow, or if an older
      // snapshot has replaced the state.
      if (fetching_own_ != next) effects_->fetches.push_back({options_.self, next});
      fetching_own_ = next;
      return;
    }
    if (!MayApply(*log_.At(next))) return;
    HandOut(log_.At(next));
  }
}

void Core::HandOut(const EntryRef& entry) {
  handed_out_ = entry->index;
  applying_.push_back({entry->index, EntryBytes(*entry)});
  applying_bytes_ += applying_.back().second;
  effects_->apply.push_back(entry);
}

void Core::OnOwnFetched(const Fetched& fetched) {
  fetching_own_ = Index{};
  CHECK(!fetched.entries.empty()) << "the log no longer has entry " << fetched.from
                                  << ", which the state needs";
  if (installing_ || state_lost_) return;
  for (const EntryRef& entry : fetched.entries) {
    if (entry->index != handed_out_ + 1) break;
    if (entry->index > std::min(commit_index_, persisted_index_)) break;
    CHECK(log_.Matches(entry->position()));
    HandOut(entry);
  }
  HandOutCommitted();
}

void Core::OnApplied(const Applied& applied) {
  CHECK_LE(applied.index, handed_out_);
  last_applied_ = std::max(last_applied_, applied.index);
  applied_digest_ = applied.idle_digest;
  applied_at_ = now_;
  RecordDigest(applied.digest);
  FreeApplied();
  HandOutCommitted();
}

}  // namespace raft
