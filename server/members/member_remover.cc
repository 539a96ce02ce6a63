// SPDX-License-Identifier: Apache-2.0

#include "server/members/member_remover.h"

#include <chrono>
#include <future>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "google/protobuf/wrappers.pb.h"
#include "rpc/typed.h"
#include "server/members/listed_members.h"

namespace server {
namespace {

using datum::peer::RemoveUnlistedRequest;

constexpr char kRemovalTask[] = "the members are being compared with --initial-cluster";
constexpr base::Duration kRemovalTimeout = std::chrono::seconds(5);
// A member that runs has connected by then.
constexpr base::Duration kVoterPatience = std::chrono::seconds(3);
constexpr base::Duration kStartPatience = std::chrono::seconds(30);
constexpr base::Duration kLearnerPatience = std::chrono::minutes(10);
constexpr base::Duration kQuorumWarningPause = std::chrono::seconds(30);

}  // namespace

MemberRemover::MemberRemover(WantedMembers wanted, Parts parts)
    : wanted_(std::move(wanted)), parts_(std::move(parts)) {
  // A rolling restart must not stop the next member while absent ones still count.
  parts_.start_tasks->Begin(kRemovalTask);
}

void MemberRemover::Register(rpc::Registry* registry) const {
  registry->AddUnary(kRemoveUnlistedMethod,
                     WithIntroductionLimit(rpc::TypedUnary<RemoveUnlistedRequest>(
                         [this](const rpc::Call&, const RemoveUnlistedRequest& request,
                                const rpc::UnaryDone& done) { RemoveUnlisted(request, done); })));
  registry->AddUnary(kPatternsMethod,
                     [this](const rpc::Call&, const std::string&, const rpc::UnaryDone& done) {
                       google::protobuf::BytesValue patterns;
                       patterns.set_value(absl::StrJoin(wanted_.patterns, ","));
                       rpc::Reply(done, absl::OkStatus(), patterns);
                     });
}

void MemberRemover::RemoveUnlisted(const RemoveUnlistedRequest& request,
                                   const rpc::UnaryDone& done) const {
  const WantedMembers wanted = WantedMembers::Of(
      wanted_.patterns, {{"", {request.peer_urls().begin(), request.peer_urls().end()}}});
  const Membership membership = parts_.state->membership();
  const Member* const self = membership.Find(parts_.replica->status().self.value());
  // The removal reads this member's state first. So one voter that stays is known to have the data.
  if (request.cluster_id() != parts_.cluster_id || self == nullptr || self->is_learner ||
      !wanted.Keeps(self->peer_urls)) {
    return done(absl::FailedPreconditionError("this member is no voter that would stay"), "");
  }
  RemoveOne([wanted](const Member& member) { return !wanted.Keeps(member.peer_urls); },
            "--remove-unlisted-members",
            [done](const absl::StatusOr<std::string>& name) {
              datum::peer::RemoveUnlistedResponse response;
              response.set_removed_name(name.value_or(""));
              rpc::Reply(done, absl::IsNotFound(name.status()) ? absl::OkStatus() : name.status(),
                         response);
            });
}

void MemberRemover::RemoveOne(std::function<bool(const Member&)> leaving, const char* cause,
                              Done done) const {
  const auto name = std::make_shared<std::string>();
  Plan plan = [this, name, leaving = std::move(leaving)](
                  const Membership& now) -> absl::StatusOr<PlannedChange> {
    ASSIGN_OR_RETURN(const uint64_t id, NextToRemove(now, leaving, parts_.connected,
                                                     parts_.replica->status().leader.value()));
    *name = absl::StrCat(now.Find(id)->name, "(", base::Hex(id), ")");
    return PlanRemove(now, id);
  };
  parts_.changer->Change(
      parts_.clock->Now() + kRemovalTimeout, std::move(plan),
      [name, cause, done = std::move(done)](const absl::Status& status, const std::string&) {
        if (!status.ok()) return done(status);
        LOG(WARNING) << "member removed member=" << base::Quoted(*name)
                     << " cause=" << base::Quoted(cause);
        done(*name);
      });
}

void MemberRemover::RemoveAbsent(const std::set<uint64_t>& ids, base::Duration patience,
                                 const char* cause) const {
  std::set<uint64_t> due = ids;
  std::erase_if(due,
                [&](uint64_t id) { return parts_.clock->Now() < absent_since_.at(id) + patience; });
  if (due.empty()) return;
  const auto ended = std::make_shared<std::promise<void>>();
  // The next round repeats a removal that has failed.
  RemoveOne([due](const Member& member) { return due.contains(member.id); }, cause,
            [ended](const auto&) { ended->set_value(); });
  ended->get_future().wait();
}

bool MemberRemover::CatchUp() const {
  const auto outcome = std::make_shared<std::promise<raft::ReadOutcome>>();
  parts_.replica->ReadIndex(parts_.clock->Now() + kRemovalTimeout,
                            [outcome](raft::ReadOutcome read) { outcome->set_value(read); });
  return outcome->get_future().get() == raft::ReadOutcome::kReady;
}

void MemberRemover::WarnOfLostQuorum() {
  if (parts_.replica->status().leader != raft::kNobody) return next_warning_.reset();
  const base::TimePoint now = parts_.clock->Now();
  if (!next_warning_) next_warning_ = now + kVoterPatience;
  if (now < *next_warning_) return;
  const Membership membership = parts_.state->membership();
  std::vector<std::string> absent;
  for (const auto& [id, member] : membership.members) {
    if (!member.is_learner && !parts_.connected(id)) absent.push_back(member.name);
  }
  const size_t voters = membership.configuration().voters().size();
  if (absent.empty() || 2 * absent.size() < voters) return;
  next_warning_ = now + kQuorumWarningPause;
  LOG(WARNING) << "no quorum absent=" << base::Quoted(absl::StrJoin(absent, ", "))
               << " action=\"start them again with their data, which loses nothing (in the chart: "
               << "members=" << voters << "). To scale down, run --remove-unlisted-members or "
               << "the chart's hook before they stop\"";
}

void MemberRemover::RunOnce() {
  WarnOfLostQuorum();
  if (!current_since_) {
    if (!CatchUp()) return;
    current_since_ = parts_.clock->Now();
  }
  const base::TimePoint now = parts_.clock->Now();
  const Membership membership = parts_.state->membership();
  std::erase_if(absent_since_, [&](const auto& item) {
    return membership.Find(item.first) == nullptr || parts_.connected(item.first);
  });
  std::set<uint64_t> unlisted;
  std::set<uint64_t> learners;
  for (const auto& [id, member] : membership.members) {
    if (parts_.connected(id) || !MatchesPatterns(wanted_.patterns, member.peer_urls)) continue;
    absent_since_.try_emplace(id, now);
    if (member.is_learner) {
      learners.insert(id);
    } else if (!wanted_.Keeps(member.peer_urls)) {
      unlisted.insert(id);
    }
  }
  const raft::NodeStatus node = parts_.replica->status();
  // Unlisted voters are removed only shortly after the start. Later, this member's
  // --initial-cluster may be outdated.
  starts_ &= !unlisted.empty() && !node.is_learner && now < *current_since_ + kStartPatience;
  if (starts_)
    return RemoveAbsent(unlisted, kVoterPatience, "it is absent, and not in --initial-cluster");
  parts_.start_tasks->Finish(kRemovalTask);
  if (node.leader == node.self)
    RemoveAbsent(learners, kLearnerPatience, "this learner has been absent for 10 minutes");
}

}  // namespace server
