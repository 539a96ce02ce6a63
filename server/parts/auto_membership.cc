// SPDX-License-Identifier: Apache-2.0

#include "server/parts/auto_membership.h"

#include <chrono>
#include <cstdint>

#include "server/start/member_rules.h"

namespace server {
namespace {

constexpr base::Duration kRemovalsPause = std::chrono::milliseconds(100);
constexpr base::Duration kRejoinPause = std::chrono::seconds(2);
// Whoever has removed a running member needs time to stop it.
constexpr base::Duration kRemovedPause = std::chrono::minutes(2);

}  // namespace

std::unique_ptr<AutoMembership> AutoMembership::Of(LocalMember* member) {
  if (member->config.auto_members.empty() || member->config.IsStandby()) return nullptr;
  // Config::Validate has read the list.
  return std::unique_ptr<AutoMembership>(
      new AutoMembership(member, ListedIn(member->config).value()));
}

AutoMembership::AutoMembership(LocalMember* member, const UrlsByName& listed)
    : member_(member),
      remover_(
          WantedMembers::Of(member->config.auto_members, listed),
          {&member->replica, &member->state, &member->changer, &member->clock, &member->start_tasks,
           member->peers.identity().cluster_id, [peers = &member->peers](uint64_t id) {
             return id == peers->identity().self || peers->ConnectedSince(id).has_value();
           }}) {
  remover_.Register(&member->peer_registry);
}

void AutoMembership::Start() {
  removals_.Repeat("removals", [this] {
    remover_.RunOnce();
    if (member_->replica.status().leader != raft::kNobody) has_had_leader_ = true;
    return kRemovalsPause;
  });
}

std::optional<base::Duration> AutoMembership::PauseAfterRemoval() const {
  if (!start::MayRejoin(member_->config)) return std::nullopt;
  return has_had_leader_ ? kRemovedPause : kRejoinPause;
}

}  // namespace server
