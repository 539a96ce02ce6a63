// SPDX-License-Identifier: Apache-2.0
//
// publish.cc: the first step of the publish path. The leader gives a write its term and index;
// other members forward it to the leader, or refuse it.

#include <deque>
#include <map>
#include <utility>

#include "base/canary.h"
#include "glog/logging.h"
#include "raft/core/core.h"

namespace raft {

// True if too many entries are not committed or not applied yet. More publishes would then only
// increase the latency of all.
bool Core::IsOverloaded() const {
  return leading_->uncommitted_bytes >= options_.uncommitted_bytes_max ||
         commit_index_ - last_applied_ > options_.apply_gap_max ||
         applying_bytes_ >= options_.applying_bytes_max;
}

// Why the leader refuses this publish, or nothing if it accepts it.
std::optional<RefusalReason> Core::RefuseProposal(const Proposal& proposal) const {
  // Thesis 3.10: no new publishes during a leadership transfer.
  if (leading_->transfer) return RefusalReason::kNotLeader;
  if (proposal.kind == EntryKind::kConfiguration) return RefuseConfiguration(proposal);
  return std::nullopt;
}

// True if the deadline has passed. The leader then drops the proposal without a reply: the client's
// own node answers the client at the deadline.
bool Core::TooLate(const Proposal& proposal) const {
  if (base::Planted("late-publish-appended")) return false;
  return proposal.deadline <= now_;
}

void Core::Enqueue(NodeId origin, Proposal proposal, Refusals* refusals) {
  if (leading_->waiting_bytes >= options_.waiting_bytes_max) {
    return (*refusals)[{origin, RefusalReason::kTooMany}].push_back(proposal.id);
  }
  leading_->waiting.push_back({origin, std::move(proposal)});
  leading_->waiting_bytes += leading_->waiting.back().bytes();
}

// The clients of followers get their answers without this leader's apply, so they can outrun it.
// Their publishes then wait here, which slows them down. If this node steps down, they are lost
// like a message.
void Core::AppendWaiting(Refusals refusals) {
  std::deque<Leadership::Waiting>& waiting = leading_->waiting;
  while (!waiting.empty() &&
         (!IsOverloaded() || leading_->transfer || TooLate(waiting.front().proposal))) {
    leading_->waiting_bytes -= waiting.front().bytes();
    auto [origin, proposal] = std::move(waiting.front());
    waiting.pop_front();
    // An earlier entry may have removed the origin from the configuration.
    if (TooLate(proposal) || (origin != options_.self && !leading_->progress.contains(origin))) {
      continue;
    }
    if (const auto reason = RefuseProposal(proposal)) {
      refusals[{origin, *reason}].push_back(proposal.id);
    } else {
      AppendOwn(proposal.kind, origin, proposal.id, std::move(proposal.command));
    }
  }
  for (auto& [whose, ids] : refusals) {
    const auto [origin, reason] = whose;
    if (origin != options_.self) {
      Send(origin, PublishRefusal{reason, std::move(ids)});
      continue;
    }
    for (const PublishId id : ids) effects_->refused.push_back({id, reason});
  }
  SendAppends();
}

void Core::OnPublish(Publish publish) {
  if (is_leader()) {
    Refusals refusals;
    for (Proposal& proposal : publish.proposals) {
      Enqueue(options_.self, std::move(proposal), &refusals);
    }
    AppendWaiting(std::move(refusals));
  } else if (leader_ != kNobody) {
    Forward(std::move(publish.proposals));
  } else {
    for (const Proposal& proposal : publish.proposals) {
      effects_->refused.push_back({proposal.id, RefusalReason::kNoLeader});
    }
  }
}

// Sends proposals to the leader in several messages, so that one lost message does not lose all.
// Deadlines are converted to the leader's clock. The conversion can make a deadline earlier, but
// only by the time that a message takes. A write that is refused because of that would have timed
// out in any case.
void Core::Forward(std::vector<Proposal> proposals) {
  PublishForward part;
  size_t bytes = 0;
  for (Proposal& proposal : proposals) {
    if (TooLate(proposal)) continue;
    if (proposal.deadline != base::kForever) proposal.deadline += leader_clock_ahead_;
    if (bytes > 0 && bytes + proposal.command.size() > options_.append_bytes_max) {
      Send(leader_, std::exchange(part, {}));
      bytes = 0;
    }
    bytes += proposal.command.size();
    part.proposals.push_back(std::move(proposal));
  }
  if (!part.proposals.empty()) Send(leader_, std::move(part));
}

// Only the leader of the message's term accepts a forward. It accepts each publish at most once,
// even if the network delivers the message twice: the publish ids of a node ascend.
void Core::OnPublishForward(const Envelope& envelope) {
  if (!is_leader()) return;
  const auto found = leading_->progress.find(envelope.from);
  if (found == leading_->progress.end()) return;
  Progress& progress = found->second;
  Refusals refusals;
  for (const Proposal& proposal : std::get<PublishForward>(envelope.message).proposals) {
    bool is_repeated = proposal.id <= progress.last_publish;
    if (base::Planted("forward-taken-twice")) is_repeated = false;
    if (is_repeated) continue;
    progress.last_publish = proposal.id;
    Enqueue(envelope.from, proposal, &refusals);
  }
  AppendWaiting(std::move(refusals));
}

void Core::OnPublishRefusal(const Envelope& envelope) {
  const auto& refusal = std::get<PublishRefusal>(envelope.message);
  for (PublishId id : refusal.ids) effects_->refused.push_back({id, refusal.reason});
}

// Appends an entry to the leader's log. Paper 5.3: a leader never overwrites or deletes entries in
// its log.
void Core::AppendOwn(EntryKind kind, NodeId origin, PublishId id, std::string command) {
  CHECK(is_leader());
  auto entry = std::make_shared<Entry>();
  entry->term = current_term();
  entry->index = log_.last().index + 1;
  entry->kind = kind;
  entry->origin = origin;
  entry->publish_id = id;
  entry->command = std::move(command);
  leading_->uncommitted_bytes += EntryBytes(*entry);
  BeginWrite();
  outstanding_writes_.back().last_index = entry->index;
  effects_->append.push_back(entry);
  log_.Append(entry);
  AdoptConfiguration(*entry);
}

}  // namespace raft
