// SPDX-License-Identifier: Apache-2.0

#include "server/auto_membership.h"

#include <chrono>
#include <cstdint>
#include <utility>

#include "base/log_values.h"
#include "glog/logging.h"
#include "server/restoring/outdated.h"

namespace server {
namespace {

constexpr char kGrowthTask[] = "most members have not joined the restored cluster yet";
constexpr base::Duration kRemovalsPause = std::chrono::milliseconds(100);
constexpr base::Duration kLooksPause = std::chrono::seconds(2);
// Whoever has removed a running member needs time to stop it.
constexpr base::Duration kRemovedPause = std::chrono::minutes(2);

}  // namespace

std::unique_ptr<AutoMembership> AutoMembership::Of(LocalMember* member,
                                                   std::function<void()> restart) {
  if (member->config.auto_members.empty() || member->config.IsStandby()) return nullptr;
  // Config::Validate has read the list.
  return std::unique_ptr<AutoMembership>(
      new AutoMembership(member, ListedIn(member->config).value(), std::move(restart)));
}

AutoMembership::AutoMembership(LocalMember* member, const UrlsByName& listed,
                               std::function<void()> restart)
    : member_(member),
      listed_count_(listed.size()),
      identity_(member->storage->identity()),
      restart_(std::move(restart)),
      remover_(WantedMembers::Of(member->config.auto_members, listed),
               {&member->replica, &member->state, &member->changer, &member->clock,
                &member->start_tasks, identity_.cluster_id(),
                [this](uint64_t id) {
                  return id == identity_.member_id() ||
                         member_->peers.ConnectedSince(id).has_value();
                }}),
      others_(listed, member->config.name, member->tls, &member->clock) {
  remover_.Register(&member->peer_registry);
  if (member->storage->began_cluster && !identity_.restore_ids().empty())
    member->start_tasks.Begin(kGrowthTask);
}

void AutoMembership::Start() {
  removals_.Repeat("removals", [this] {
    remover_.RunOnce();
    if (!has_served_) FinishStart();
    return kRemovalsPause;
  });
  if (!PauseAfterRemoval()) return;
  looks_.Start("looks", [this] {
    while (!looks_.StopsWithin(kLooksPause) && CheckDirectory()) {
    }
  });
}

void AutoMembership::Stop() {
  removals_.Stop();
  looks_.Stop();
  others_.Cancel();
}

void AutoMembership::Join() {
  removals_.Join();
  looks_.Join();
}

std::optional<base::Duration> AutoMembership::PauseAfterRemoval() const {
  const Config& config = member_->config;
  if (!MayRejoin(config)) return std::nullopt;
  return has_served_ ? kRemovedPause : kLooksPause;
}

void AutoMembership::FinishStart() {
  const Membership membership = member_->state.membership();
  if (membership.configuration().voters().size() > listed_count_ / 2)
    member_->start_tasks.Finish(kGrowthTask);
  if (!member_->start_tasks.Check().ok() ||
      !CheckVoting(member_->replica.status(), membership).ok())
    return;
  has_served_ = true;
  DeleteRemovedMembers(member_->config.data_dir, identity_.cluster_id());
}

bool AutoMembership::CheckDirectory() {
  for (const auto& [name, address, answer] : others_.Look(identity_.member_id())) {
    const Belonging belonging =
        answer.ok() ? BelongingOf(member_->config, identity_, *answer) : Belonging::kUnknown;
    // The members that it knows may all be gone, and then none refuses it.
    if (belonging == Belonging::kRemoved) member_->keeper.OnRefused(kRemovedText);
    if (belonging == Belonging::kBeforeRestore) {
      restart_();
      return false;
    }
    if (belonging != Belonging::kUnrelated) continue;
    // Not at the first look, because a member that lags does not know a new one.
    LOG_IF(ERROR, ++unrelated_looks_ % 5 == 2 && !has_served_)
        << "data directory unknown to the cluster of=" << base::Quoted(name)
        << " help=\"find out which data is right. If it is this member's, restore with "
           "--restore-from=member:"
        << member_->config.name << ". Otherwise move this directory aside, and the member joins\"";
    break;
  }
  return true;
}

}  // namespace server
