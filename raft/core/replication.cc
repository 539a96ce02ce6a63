// SPDX-License-Identifier: Apache-2.0
//
// replication.cc: the leader's side of AppendEntries: pipelined replication and the commit rule.

#include <algorithm>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {

void Core::SendAppends() {
  for (auto& [peer, progress] : leading_->progress) SendAppends(peer, &progress);
}

bool Core::WindowFull(NodeId peer, const Progress& progress) const {
  const size_t sharing = configuration().IsLearner(peer) ? configuration().learners().size() : 1;
  return progress.in_flight.size() >= options_.in_flight_messages_max ||
         progress.in_flight_bytes * sharing >= options_.in_flight_bytes_max;
}

// Sends all entries that the peer's window allows.
void Core::SendAppends(NodeId peer, Progress* progress) {
  if (progress->state == Progress::State::kSnapshot) return;
  if (progress->next_index <= log_.base().index) {
    // The log no longer has the entries that this peer needs.
    progress->BecomeSnapshot();
    return RequestSnapshot(peer, progress);
  }
  if (progress->state == Progress::State::kProbe) {
    // The probe has no entries, because the peer may have to reject them.
    if (!progress->probe_sent) SendPosition(peer, progress);
    return;
  }
  while (progress->next_index <= log_.last().index && !WindowFull(peer, *progress)) {
    if (!SendEntries(peer, progress)) return;
  }
  // If no message with entries has carried the new commit index, send it alone.
  if (progress->commit_sent < std::min(commit_index_, progress->match_index)) {
    SendPosition(peer, progress);
  }
}

// Sends one message with entries from next_index on. False if they must be read from disk first.
bool Core::SendEntries(NodeId peer, Progress* progress) {
  if (!log_.InMemory(progress->next_index)) {
    if (progress->fetching != progress->next_index) {
      progress->fetching = progress->next_index;
      effects_->fetches.push_back({peer, progress->next_index});
    }
    return false;
  }
  AppendEntries append;
  const Index prev = progress->next_index - 1;
  append.prev_log = {*log_.TermAt(prev), prev};
  append.leader_commit = commit_index_;
  append.entries = log_.Slice(progress->next_index, options_.append_bytes_max);
  size_t bytes = 0;
  for (const EntryRef& entry : append.entries) bytes += EntryBytes(*entry);
  const Index last = append.entries.back()->index;
  progress->Sent(last, bytes);
  progress->next_index = last + 1;
  progress->commit_sent = commit_index_;
  Send(peer, std::move(append));
  return true;
}

// Sends AppendEntries without entries, to ask whether the peer's log agrees before next_index.
void Core::SendPosition(NodeId peer, Progress* progress) {
  const Index prev = progress->next_index - 1;
  if (prev < log_.base().index) return;
  progress->probe_sent = true;
  progress->commit_sent = commit_index_;
  Send(peer, AppendEntries{{*log_.TermAt(prev), prev}, commit_index_, {}});
}

void Core::OnFetched(Fetched fetched) {
  if (fetched.peer == options_.self) return OnOwnFetched(fetched);
  if (!is_leader()) return;
  const auto found = leading_->progress.find(fetched.peer);
  if (found == leading_->progress.end()) return;
  Progress& progress = found->second;
  if (progress.fetching != fetched.from) return;
  progress.fetching = Index{};
  if (progress.state != Progress::State::kReplicate) return;
  // The peer replied during the disk read, and next_index changed. So it needs other entries now.
  if (progress.next_index != fetched.from) return SendAppends(fetched.peer, &progress);
  if (fetched.entries.empty()) {
    // The disk no longer has these entries, so the peer needs a snapshot that contains them.
    progress.BecomeSnapshot();
    return RequestSnapshot(fetched.peer, &progress);
  }
  SendFetched(fetched.peer, &progress, std::move(fetched.entries));
}

void Core::SendFetched(NodeId peer, Progress* progress, std::vector<EntryRef> entries) {
  const Index prev = progress->next_index - 1;
  // The log before these entries was released meanwhile.
  if (prev < log_.base().index) return SendAppends(peer, progress);
  AppendEntries append;
  append.prev_log = {*log_.TermAt(prev), prev};
  append.leader_commit = commit_index_;
  size_t bytes = 0;
  Index next = progress->next_index;
  for (const EntryRef& entry : entries) {
    // If this node led before, lost its leadership and leads again, these entries may come from a
    // part of the log that was truncated since. Drop them.
    if (entry->index != next || !log_.Matches(entry->position())) return;
    bytes += EntryBytes(*entry);
    next = next + 1;
  }
  append.entries = std::move(entries);
  progress->Sent(next - 1, bytes);
  progress->next_index = next;
  progress->commit_sent = commit_index_;
  Send(peer, std::move(append));
  SendAppends(peer, progress);
}

// Records a sign of life of the peer. Returns nullptr if the sender is not a member or the message
// is from an earlier boot of the peer.
Progress* Core::HearPeer(const Envelope& envelope) {
  const auto found = leading_->progress.find(envelope.from);
  if (found == leading_->progress.end()) return nullptr;
  Progress& progress = found->second;
  if (base::Planted("boot-ignored")) progress.boot = envelope.boot;
  if (envelope.boot < progress.boot) return nullptr;
  if (envelope.boot > progress.boot) {
    const bool was_heard = progress.boot != Boot{};
    if (was_heard) {
      progress.BeginBoot(envelope.boot);
    } else {
      progress.boot = envelope.boot;
    }
  }
  progress.last_heard = now_;
  return &progress;
}

void Core::OnAppendEntriesReply(const Envelope& envelope) {
  const auto& reply = std::get<AppendEntriesReply>(envelope.message);
  Progress* const progress = HearPeer(envelope);
  if (progress == nullptr) return;
  if (reply.success) {
    OnAccepted(envelope.from, reply, progress);
  } else {
    OnRejected(envelope.from, reply, progress);
  }
}

// The peer's log matches this one up to reply.match_index.
void Core::OnAccepted(NodeId peer, const AppendEntriesReply& reply, Progress* progress) {
  // The index is beyond this leader's log, so this is not a reply to its messages.
  if (reply.match_index > log_.last().index) return;
  progress->Acknowledged(reply.match_index);
  const bool advances = reply.match_index > progress->match_index;
  if (base::Planted("match-index-falls")) progress->match_index = reply.match_index;
  if (advances) {
    progress->match_index = reply.match_index;
    progress->last_advance = now_;
    NoteAcknowledged(reply.match_index, progress);
  }
  if (progress->state == Progress::State::kProbe && reply.match_index >= progress->next_index - 1) {
    progress->BecomeReplicate();
  }
  // The peer has installed the snapshot, or it had the missing entries after all.
  if (progress->state == Progress::State::kSnapshot && progress->match_index >= log_.base().index) {
    progress->BecomeReplicate();
  }
  progress->next_index = std::max(progress->next_index, progress->match_index + 1);
  if (advances) AdvanceCommit();
  SendTimeoutNowIfCaughtUp();
  if (!is_leader()) return;
  // This reply may have committed a configuration without the peer, and so removed its Progress.
  const auto still = leading_->progress.find(peer);
  if (still != leading_->progress.end()) SendAppends(peer, &still->second);
}

// Paper 5.3: decrement nextIndex and retry. Ignores late rejections. A rejection is late if its
// index is known to match, or if it answers an earlier probe.
void Core::OnRejected(NodeId peer, const AppendEntriesReply& reply, Progress* progress) {
  if (base::Planted("late-refusal-believed")) progress->match_index = Index{};
  if (reply.rejected_index <= progress->match_index) return;
  const bool is_probe = progress->state == Progress::State::kProbe;
  if (is_probe && reply.rejected_index != progress->next_index - 1) return;
  if (reply.rejected_index >= progress->next_index) return;
  if (progress->state == Progress::State::kSnapshot) return;
  progress->BecomeProbe();
  const LogPosition agrees = log_.LastPossibleMatch(reply.conflict);
  progress->next_index =
      std::max(std::min(agrees.index, reply.rejected_index - 1), progress->match_index) + 1;
  SendAppends(peer, progress);
}

// Paper, figure 2: if there exists an N > commitIndex, a majority of matchIndex[i] >= N, and
// log[N].term == currentTerm: set commitIndex = N. For the leader itself, only persisted entries
// count.
void Core::AdvanceCommit() {
  const Index reached = configuration().QuorumIndex([this](NodeId node) {
    if (base::Planted("one-voter-not-asked") && node > options_.self) return log_.last().index;
    if (base::Planted("own-entry-counts-at-once") && node == options_.self)
      return log_.last().index;
    if (node == options_.self) return persisted_index_;
    return leading_->progress.at(node).match_index;
  });
  if (reached <= commit_index_) return;
  // Paper 5.4.2: only entries of the leader's own term are committed by counting.
  bool own_term = log_.TermAt(reached) == current_term();
  if (base::Planted("commit-older-term-by-counting")) own_term = true;
  if (!own_term) return;
  const bool first_of_term = !CommittedInOwnTerm();
  for (Index index = commit_index_ + 1; index <= reached; ++index) {
    if (log_.TermAt(index) == current_term()) {
      leading_->uncommitted_bytes -= EntryBytes(*log_.At(index));
    }
  }
  leading_->commit_moved_at = now_;
  CommitUpTo(reached);
  if (first_of_term) StartReadRoundIfDue();
  SendAppends();
  LeaveIfRemoved();
}

}  // namespace raft
