// SPDX-License-Identifier: Apache-2.0

#include "server/api/cluster_service.h"

#include <atomic>
#include <memory>
#include <utility>

#include "base/status.h"
#include "rpc/typed.h"
#include "server/replica/errors.h"

namespace server {
namespace {

template <typename Request>
std::vector<std::string> UrlsOf(const Request& request) {
  return {request.peerurls().begin(), request.peerurls().end()};
}

constexpr Method kMemberAdd = {
    .path = "/etcdserverpb.Cluster/MemberAdd",
    .routes = {"/v3/cluster/member/add"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "peerURLs isLearner",
};

constexpr Method kMemberRemove = {
    .path = "/etcdserverpb.Cluster/MemberRemove",
    .routes = {"/v3/cluster/member/remove"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "ID",
};

constexpr Method kMemberUpdate = {
    .path = "/etcdserverpb.Cluster/MemberUpdate",
    .routes = {"/v3/cluster/member/update"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "ID peerURLs",
};

constexpr Method kMemberList = {
    .path = "/etcdserverpb.Cluster/MemberList",
    .routes = {"/v3/cluster/member/list"},
    .right = MethodRight::kUser,
    .needs_no_leader =
        [](const std::string& bytes) {
          const auto request = rpc::Decode<etcdserverpb::MemberListRequest>(bytes);
          return request.ok() && !request->linearizable();
        },
    .keys = kNoKeys,
};

constexpr Method kPublicMemberList = [] {
  Method method = kMemberList;
  method.right = MethodRight::kNone;
  return method;
}();

constexpr Method kMemberPromote = {
    .path = "/etcdserverpb.Cluster/MemberPromote",
    .routes = {"/v3/cluster/member/promote"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "ID",
};

rpc::UnaryDone OnlyFirstAnswer(rpc::UnaryDone done) {
  const auto waiting = std::make_shared<rpc::UnaryDone>(std::move(done));
  const auto answered = std::make_shared<std::atomic<bool>>(false);
  return [waiting, answered](const absl::Status& status, rpc::Answer response) {
    if (!answered->exchange(true)) std::exchange(*waiting, nullptr)(status, std::move(response));
  };
}

}  // namespace

void ClusterService::Register(MethodRegistry* registry) const {
  registry->AddUnary(
      options_.public_member_list ? kPublicMemberList : kMemberList,
      rpc::TypedUnary<etcdserverpb::MemberListRequest>(
          [this](const rpc::Call& call, const etcdserverpb::MemberListRequest& request,
                 rpc::UnaryDone done) {
            gate_->Read(call, !request.linearizable(),
                        [this, done = std::move(done)](absl::Status ready) {
                          if (!ready.ok()) return done(ready, "");
                          rpc::Reply(done, absl::OkStatus(), List());
                        });
          }));
  registry->AddUnary(kMemberAdd, rpc::TypedUnary(this, &ClusterService::Add));
  registry->AddUnary(
      kMemberRemove,
      rpc::TypedUnary<etcdserverpb::MemberRemoveRequest>(
          [this](const rpc::Call& call, const etcdserverpb::MemberRemoveRequest& request,
                 rpc::UnaryDone done) {
            const uint64_t id = request.id();
            if (id == options_.connections.self && gate_->CheckServed().ok())
              done = AnswerOwnRemoval(gate_->DeadlineOf(call), std::move(done));
            Change(
                call,
                [this, id](const Membership& now) -> absl::StatusOr<PlannedChange> {
                  if (options_.strict_reconfig_check) {
                    RETURN_IF_ERROR(CheckRemove(now, id, options_.connections));
                  }
                  return PlanRemove(now, id);
                },
                std::move(done));
          }));
  registry->AddUnary(
      kMemberUpdate,
      rpc::TypedUnary<etcdserverpb::MemberUpdateRequest>(
          [this](const rpc::Call& call, const etcdserverpb::MemberUpdateRequest& request,
                 rpc::UnaryDone done) {
            Change(
                call,
                [id = request.id(), urls = UrlsOf(request)](const Membership& now) {
                  return PlanUpdate(now, id, urls);
                },
                std::move(done));
          }));
  registry->AddUnary(
      kMemberPromote,
      rpc::TypedUnary<etcdserverpb::MemberPromoteRequest>(
          [this](const rpc::Call& call, const etcdserverpb::MemberPromoteRequest& request,
                 rpc::UnaryDone done) {
            const uint64_t id = request.id();
            Change(
                call,
                [this, id](const Membership& now) -> absl::StatusOr<PlannedChange> {
                  const Member* member = now.Find(id);
                  if (member != nullptr && member->is_catching_up()) {
                    return ErrorStatus(WireError::kMemberNotLearner);
                  }
                  ASSIGN_OR_RETURN(const PlannedChange planned, PlanPromote(now, id));
                  if (options_.strict_reconfig_check) RETURN_IF_ERROR(CheckPromote(now, id));
                  return planned;
                },
                std::move(done));
          }));
}

void ClusterService::Add(const rpc::Call& call, const etcdserverpb::MemberAddRequest& request,
                         rpc::UnaryDone done) const {
  Member member;
  member.peer_urls = UrlsOf(request);
  member.is_learner = true;
  member.votes_when_ready = !request.islearner();
  member.id = AddedMemberId(member.peer_urls, options_.salt());
  Change(
      call,
      [this, member](const Membership& now) -> absl::StatusOr<PlannedChange> {
        // Checked in etcd's order: first the URLs, then the health of the members, then the rest.
        const auto planned = PlanAdd(now, member, options_.max_learners);
        if (planned.status() == ErrorStatus(WireError::kMemberBadUrls)) return planned;
        if (options_.strict_reconfig_check) {
          RETURN_IF_ERROR(CheckAdd(now, !member.votes_when_ready, options_.connections));
        }
        return planned;
      },
      std::move(done));
}

// The leader does not send a follower the entry that removes it. The follower learns of the commit
// when another member refuses it, and that can be later than the timeout of the change.
rpc::UnaryDone ClusterService::AnswerOwnRemoval(base::TimePoint deadline,
                                                rpc::UnaryDone done) const {
  const rpc::UnaryDone once = OnlyFirstAnswer(std::move(done));
  options_.await_removal(deadline, [this, once](bool removed) {
    if (!removed) return;
    etcdserverpb::MemberRemoveResponse response;
    gate_->FillHeader(response.mutable_header());
    for (const auto& [id, member] : state_->membership().members) {
      if (id != options_.connections.self) *response.add_members() = WireMember(member);
    }
    rpc::Reply(once, absl::OkStatus(), response);
  });
  return [this, deadline, once](const absl::Status& status, rpc::Answer response) {
    if (status != ErrorStatus(WireError::kTimeout)) return once(status, std::move(response));
    options_.await_removal(deadline, [once, status](bool) { once(status, ""); });
  };
}

void ClusterService::Change(const rpc::Call& call, Plan plan, rpc::UnaryDone done) const {
  const absl::Status served = gate_->CheckServed();
  if (!served.ok()) return done(served, "");
  changer_->Change(gate_->DeadlineOf(call), std::move(plan), std::move(done));
}

etcdserverpb::MemberListResponse ClusterService::List() const {
  etcdserverpb::MemberListResponse response;
  gate_->FillHeader(response.mutable_header());
  const Membership membership = state_->membership();
  for (const auto& [id, member] : membership.members) *response.add_members() = WireMember(member);
  return response;
}

}  // namespace server
