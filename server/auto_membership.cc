// SPDX-License-Identifier: Apache-2.0

#include "server/auto_membership.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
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
      is_listed_first_(listed.begin()->first == member->config.name),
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
  must_grow_ = member->storage->began_cluster && !identity_.restore_ids().empty();
  if (must_grow_) member->start_tasks.Begin(kGrowthTask);
}

void AutoMembership::Guard(MethodRegistry* registry) const {
  if (!must_grow_) return;
  registry->Wrap([this](const Method& method,
                        MethodRegistry::Handler handler) -> MethodRegistry::Handler {
    auto* const unary = std::get_if<rpc::UnaryHandler>(&handler);
    if (unary == nullptr || method.load != MethodLoad::kWrite) return handler;
    return rpc::UnaryHandler([this, next = std::move(*unary)](
                                 const rpc::Call& call, std::string request, rpc::UnaryDone done) {
      if (must_grow_) return done(absl::UnavailableError(absl::StrCat("datum: ", kGrowthTask)), "");
      next(call, std::move(request), std::move(done));
    });
  });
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
  return has_had_leader_ ? kRemovedPause : kLooksPause;
}

void AutoMembership::FinishStart() {
  if (member_->replica.status().leader != raft::kNobody) has_had_leader_ = true;
  const Membership membership = member_->state.membership();
  if (membership.configuration().voters().size() > listed_count_ / 2 && must_grow_.exchange(false))
    member_->start_tasks.Finish(kGrowthTask);
  if (!member_->start_tasks.Check().ok() ||
      !CheckVoting(member_->replica.status(), membership).ok())
    return;
  has_served_ = true;
  DeleteRemovedMembers(member_->config.data_dir, identity_.cluster_id());
}

bool AutoMembership::CheckDirectory() {
  const std::vector<ListedMembers::Answered> answers = others_.Look(identity_.member_id());
  waits_for_restarts_ = !is_listed_first_ && member_->replica.status().leader == raft::kNobody &&
                        std::ranges::any_of(answers, [](const auto& one) {
                          return one.response.ok() && one.response->has_restore_offer();
                        });
  std::string unrelated;
  for (const auto& [name, address, answer] : answers) {
    const Belonging belonging =
        answer.ok() ? BelongingOf(member_->config, identity_, *answer) : Belonging::kUnknown;
    // The members that it knows may all be gone, and then none refuses it.
    if (belonging == Belonging::kRemoved) member_->keeper.OnRefused(kRemovedText);
    if (belonging == Belonging::kBeforeRestore) {
      restart_();
      return false;
    }
    if (belonging == Belonging::kUnrelated) unrelated = name;
  }
  unrelated_looks_ = unrelated.empty() ? 0 : unrelated_looks_ + 1;
  // Not at the first looks, because a member that lags does not know a new one.
  if (unrelated_looks_ % 5 == 4) LogUnrelated(unrelated);
  return true;
}

void AutoMembership::LogUnrelated(const std::string& other) {
  const Config& config = member_->config;
  const std::string source = config.join_as_learner
                                 ? "from a file of `datumctl snapshot save --data-dir`"
                                 : "with --restore-from=member:" + config.name;
  LOG(ERROR) << "data directory unknown to the cluster of=" << base::Quoted(other) << " help="
             << base::Quoted(absl::StrCat(
                    "find out which data is right. If it is this member's, restore ", source,
                    ". Otherwise move this directory aside, and the member joins"));
}

}  // namespace server
