// SPDX-License-Identifier: Apache-2.0

#include "server/members/introduce_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "glog/logging.h"
#include "rpc/typed.h"
#include "server/members/listed_members.h"

namespace server {
namespace {

// Shorter than the timeout of the member that asks.
constexpr base::Duration kDecisionTimeout = std::chrono::seconds(5);

}  // namespace

void IntroduceService::Register(rpc::Registry* registry) const {
  registry->AddUnary(kIntroduceMethod,
                     WithIntroductionLimit(rpc::TypedUnary(this, &IntroduceService::Introduce)));
}

IntroduceService::Response IntroduceService::Base() const {
  const raft::NodeStatus node = replica_->status();
  Response response = options_.about_self;
  *response.mutable_card() = hooks_.card();
  const bool promised_nothing = node.term == raft::Term{} && node.last_index == raft::Index{};
  response.set_state(promised_nothing ? Response::FOUNDING : Response::LIVING);
  response.set_data_dir_uuid(peers_->identity().data_dir_uuid);
  response.set_answerer(peers_->identity().self);
  response.set_cluster_id(peers_->identity().cluster_id);
  for (const auto& [id, member] : state_->membership().members) {
    datum::peer::KnownMember* known = response.add_members();
    known->set_id(id);
    known->set_name(member.name);
    known->set_is_learner(member.is_learner);
    for (const std::string& url : member.peer_urls) known->add_peer_urls(url);
  }
  return response;
}

IntroduceService::Response IntroduceService::Look(const Request& request) const {
  hooks_.on_look(request);
  Response response = Base();
  response.set_leader(replica_->status().leader.value());
  response.set_was_removed(state_->membership().removed.contains(request.member_id()));
  return response;
}

// This member has not heard from the others since it formed the cluster with them. So it does not
// know whether they have elected a leader without it.
IntroduceService::Response IntroduceService::Found(const Request& request) const {
  const std::string why = WhyNotFoundWith(options_.founders, request);
  return why.empty() ? Base() : Refused(why);
}

IntroduceService::Response IntroduceService::Refused(const std::string& why) const {
  Response response = Base();
  response.set_outcome(Response::REFUSED);
  response.set_why(why);
  return response;
}

IntroduceService::Response IntroduceService::Undecided(const std::string& why) const {
  Response response = Base();
  response.set_why(why);
  return response;
}

IntroduceService::Response IntroduceService::Bound(uint64_t member_id,
                                                   Response::Outcome outcome) const {
  const raft::NodeStatus node = replica_->status();
  // The new member starts with a vote for this leader in this term.
  if (node.leader != node.self) return Undecided("the leader changes");
  Response response = Base();
  response.set_outcome(outcome);
  response.set_member_id(member_id);
  response.set_leader(node.self.value());
  response.set_term(node.term.value());
  return response;
}

void IntroduceService::Introduce(const rpc::Call&, Request request, rpc::UnaryDone done) const {
  if (request.name().empty()) return rpc::Reply(done, absl::OkStatus(), Look(request));
  const raft::NodeStatus node = replica_->status();
  const Response base = Base();
  if (base.state() == Response::FOUNDING) return rpc::Reply(done, absl::OkStatus(), Found(request));
  const absl::Status knows = CheckKnowsFormat(
      request.name(), std::max(request.newest_format(), base::kUnstatedFormat), peers_->format());
  if (!knows.ok()) return rpc::Reply(done, absl::OkStatus(), Refused(std::string(knows.message())));
  if (node.leader == raft::kNobody) {
    return rpc::Reply(done, absl::OkStatus(), Undecided("the cluster has no leader"));
  }
  if (node.leader == node.self) {
    return Decide(std::make_shared<const Request>(std::move(request)), std::move(done));
  }
  if (request.forwarded()) {
    return rpc::Reply(done, absl::OkStatus(), Undecided("the leader changes"));
  }
  Forward(node.leader, std::move(request), std::move(done));
}

void IntroduceService::Forward(raft::NodeId leader, Request request, rpc::UnaryDone done) const {
  request.set_forwarded(true);
  const std::string address = peers_->AddressOf(leader.value());
  if (address.empty()) {
    return rpc::Reply(done, absl::OkStatus(), Undecided("the leader is not known here yet"));
  }
  clients_.Call(address, kIntroduceMethod, {}, request.SerializeAsString(), kDecisionTimeout,
                [this, done](absl::StatusOr<std::string> answer) {
                  if (answer.ok()) return done(absl::OkStatus(), *std::move(answer));
                  rpc::Reply(done, absl::OkStatus(),
                             Undecided(absl::StrCat("the leader does not answer: ",
                                                    std::string(answer.status().message()))));
                });
}

void IntroduceService::Decide(std::shared_ptr<const Request> request, rpc::UnaryDone done) const {
  // The plan writes it, and the callback reads it after the change.
  auto decision = std::make_shared<LeaderDecision>();
  using Kind = LeaderDecision::Kind;
  Plan plan = [this, request, decision](const Membership& now) -> absl::StatusOr<PlannedChange> {
    LeaderView view;
    view.cluster_id = peers_->identity().cluster_id;
    view.membership = now;
    view.replaces = options_.replace_wiped_members;
    view.admitted = options_.admitted;
    view.listed = options_.listed;
    if (const auto& ids = options_.about_self.restore_ids(); !ids.empty())
      view.restore_id = *ids.rbegin();
    view.connected = [this](uint64_t id) {
      return id == peers_->identity().self || peers_->ConnectedSince(id).has_value();
    };
    *decision = DecideIntroduction(view, *request);
    switch (decision->kind) {
      case Kind::kBind:
        return PlanBind(now, decision->member_id, request->data_dir_uuid());
      case Kind::kReplace:
        return PlanReplace(now, decision->member_id, decision->by);
      case Kind::kAdd:
        // A new cluster raises its format by itself only while its founders are a majority.
        if (options_.began_cluster && now.members.size() == 1 &&
            peers_->format() < base::kNewestFormat) {
          return absl::UnavailableError("the cluster is starting");
        }
        return PlanAdd(now, decision->by, options_.learners_max);
      case Kind::kAlreadyBound:
      case Kind::kRefuse:
        break;
    }
    return absl::CancelledError("no change is needed");
  };
  changer_->Change(
      clock_->Now() + kDecisionTimeout, std::move(plan),
      [this, request, decision, done = std::move(done)](absl::Status status, const std::string&) {
        if (decision->kind == Kind::kRefuse && !decision->why.empty()) {
          return rpc::Reply(done, absl::OkStatus(), Refused(decision->why));
        }
        if (!status.ok() && decision->kind != Kind::kAlreadyBound) {
          return rpc::Reply(done, absl::OkStatus(), Undecided(std::string(status.message())));
        }
        const bool replaced = decision->kind == Kind::kReplace;
        const uint64_t id = replaced ? decision->by.id : decision->member_id;
        LOG(INFO) << "member joined member=" << base::Quoted(request->name())
                  << " id=" << base::Hex(id)
                  << (replaced ? absl::StrCat(" replaces=", absl::Hex(decision->member_id),
                                              " cause=\"its data directory was lost\"")
                               : std::string());
        Response bound = Bound(id, replaced ? Response::REPLACED : Response::BOUND);
        bound.set_never_started(decision->never_started);
        rpc::Reply(done, absl::OkStatus(), bound);
      });
}

}  // namespace server
