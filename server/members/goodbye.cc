// SPDX-License-Identifier: Apache-2.0

#include "server/members/goodbye.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

#include "base/pause.h"
#include "glog/logging.h"
#include "server/config/member_list.h"

namespace server {
namespace {

constexpr char kStopsToo[] = "stops";
// The removal only guesses that the operator wants a smaller cluster, so it never leaves fewer
// voters than this.
constexpr size_t kVotersLeftMin = 3;
constexpr base::Duration kGoodbyeLifetime = std::chrono::minutes(1);
// If the whole cluster stops, the others have got their signals by then.
constexpr base::Duration kSignalSpread = std::chrono::seconds(3);
// Half of the time that Kubernetes gives a pod to stop.
constexpr base::Duration kGoodbyePatience = std::chrono::seconds(15);
constexpr base::Duration kGoodbyePause = std::chrono::milliseconds(100);

}  // namespace

Goodbye::Goodbye(Parts parts)
    : parts_(std::move(parts)),
      self_(parts_.peers.peers->identity().self),
      poll_(parts_.peers, "/datum.Peer/Goodbye", std::bind_front(&Goodbye::Hear, this)) {}

void Goodbye::Say() {
  // Set before asking the others. So if two members stop at once, at least one knows of both.
  stops_ = true;
  const base::TimePoint began = parts_.clock->Now();
  // The loop does not wait for a removal, because a member may never apply its own.
  const auto removes = std::make_shared<std::atomic<bool>>(false);
  for (bool is_first = true; parts_.clock->Now() < began + kGoodbyePatience; is_first = false) {
    const Membership membership = parts_.state->membership();
    const Member* const self = membership.Find(self_);
    if (self == nullptr || self->is_learner ||
        membership.configuration().voters().size() <= kVotersLeftMin)
      break;
    const std::set<uint64_t> leaving = ChooseRemovals(membership, TellVoters(membership));
    if (leaving.empty()) break;
    LOG_IF(WARNING, is_first) << "stop delayed cause=\"the quorum needs this member\"";
    if (parts_.clock->Now() >= began + kSignalSpread && !removes->exchange(true)) {
      parts_.remover->RemoveOne(
          [leaving](const Member& member) { return leaving.contains(member.id); },
          "too many voters were told to stop", [removes](const auto&) { *removes = false; });
    }
    base::Pause(kGoodbyePause);
  }
  poll_.Stop();
}

std::string Goodbye::Hear(uint64_t from) {
  if (parts_.state->membership().members.contains(from)) {
    const std::lock_guard lock(mutex_);
    heard_at_[from] = parts_.clock->Now();
  }
  return stops_ ? kStopsToo : "";
}

bool Goodbye::HasJustHeard(uint64_t from) const {
  const std::lock_guard lock(mutex_);
  const auto heard = heard_at_.find(from);
  return heard != heard_at_.end() && parts_.clock->Now() < heard->second + kGoodbyeLifetime;
}

Goodbye::Voters Goodbye::TellVoters(const Membership& membership) {
  const auto is_connected = [this](uint64_t id) {
    return parts_.peers.peers->ConnectedSince(id).has_value();
  };
  std::set<uint64_t> others;
  for (const auto& [id, member] : membership.members) {
    if (id != self_ && !member.is_learner && (is_connected(id) || HasJustHeard(id)))
      others.insert(id);
  }
  Voters voters = {.stopping = {self_}};
  for (const auto& [id, answer] : poll_.Ask(others)) {
    if (answer.ok()) {
      (*answer == kStopsToo ? voters.stopping : voters.staying).insert(id);
    } else if (answer.status().message() == kRemovedText) {
      return {};
    } else if (!HasJustHeard(id)) {
      // It is slow, or runs an older release.
      if (is_connected(id)) voters.staying.insert(id);
    } else if (!absl::IsUnimplemented(answer.status())) {
      // The member has said goodbye and is gone. Unimplemented would mean that it has started again
      // and waits, for example for a restore.
      voters.stopped.insert(id);
    }
  }
  return voters;
}

std::set<uint64_t> Goodbye::ChooseRemovals(const Membership& membership,
                                           const Voters& voters) const {
  size_t left = membership.configuration().voters().size();
  if (voters.staying.size() + voters.stopping.size() <= left / 2) return {};
  std::vector<const Member*> candidates;
  for (const auto& [id, member] : membership.members) {
    const bool goes = voters.stopping.contains(id) || voters.stopped.contains(id);
    if (goes && MatchesPatterns(parts_.patterns, member.peer_urls)) candidates.push_back(&member);
  }
  // A single stop is no sign of a smaller cluster.
  if (candidates.size() < 2) return {};
  // A StatefulSet gives up its highest numbers. All members that stop must choose alike.
  const auto order = [](const Member* member) {
    return std::pair(member->name.size(), member->name);
  };
  std::ranges::stable_sort(candidates, {}, order);
  for (const uint64_t id : voters.staying) {
    std::erase_if(candidates,
                  [&](const Member* member) { return order(member) < order(membership.Find(id)); });
  }
  std::set<uint64_t> leaving;
  for (; voters.staying.size() <= left / 2; --left) {
    if (candidates.empty() || left <= kVotersLeftMin) return {};
    leaving.insert(candidates.back()->id);
    candidates.pop_back();
  }
  return leaving;
}

}  // namespace server
