// SPDX-License-Identifier: Apache-2.0

#include "raft/node/commit_notices.h"

#include <algorithm>
#include <utility>

namespace raft {

std::vector<Envelope> CommitNotices::Filter(base::TimePoint now, std::vector<Envelope> envelopes) {
  std::vector<Envelope> sent;
  sent.reserve(envelopes.size());
  for (Envelope& envelope : envelopes) {
    Peer& peer = peers_[envelope.to];
    peer.Take(now, std::move(envelope), &sent);
  }
  for (auto& [id, peer] : peers_) {
    if (peer.due <= now) peer.Release(&sent);
  }
  return sent;
}

base::TimePoint CommitNotices::next_due() const {
  base::TimePoint due = base::kForever;
  for (const auto& [id, peer] : peers_) {
    if (peer.held) due = std::min(due, peer.due);
  }
  return due;
}

void CommitNotices::Peer::Take(base::TimePoint now, Envelope envelope,
                               std::vector<Envelope>* sent) {
  if (const auto* reply = std::get_if<ReadIndexReply>(&envelope.message)) {
    awaited = std::max(awaited, reply->read_index);
  }
  const auto* const append = std::get_if<AppendEntries>(&envelope.message);
  if (append == nullptr) {
    Release(sent);
    return sent->push_back(std::move(envelope));
  }
  if (!append->entries.empty()) {
    entries_follow = now < due;
    for (const EntryRef& entry : append->entries) {
      const bool is_awaited = entry->origin == envelope.to || entry->kind != EntryKind::kCommand;
      if (is_awaited) awaited = std::max(awaited, entry->index);
    }
  } else if (append->leader_commit > told) {
    if (!held) due = now + kDelay;
    if (entries_follow && awaited <= told) {
      held = std::move(envelope);
      return;
    }
  }
  held.reset();
  told = append->leader_commit;
  sent->push_back(std::move(envelope));
}

void CommitNotices::Peer::Release(std::vector<Envelope>* sent) {
  if (!held) return;
  told = std::get<AppendEntries>(held->message).leader_commit;
  sent->push_back(*std::exchange(held, std::nullopt));
}

}  // namespace raft
