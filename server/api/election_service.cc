// SPDX-License-Identifier: Apache-2.0

#include "server/api/election_service.h"

#include <utility>

#include "rpc/typed.h"
#include "server/api/bounded_read.h"
#include "server/api/election_observer.h"
#include "server/replica/errors.h"

namespace server {
namespace {

absl::Status NoLeaderNamed() { return absl::UnknownError("\"leader\" field must be provided"); }
absl::Status NotLeading() { return absl::UnknownError("election: not leader"); }

etcdserverpb::RequestOp PutOf(const std::string& key, const std::string& value, int64_t lease) {
  etcdserverpb::RequestOp operation;
  auto* put = operation.mutable_request_put();
  put->set_key(key);
  put->set_value(value);
  put->set_lease(lease);
  return operation;
}

void AddLeaderKey(const auto& request, RequestKeys* keys) { keys->AddKey(request.leader().key()); }
template <typename Request>
constexpr KeyFinder kLeaderKeyOf = kKeysBy<Request, AddLeaderKey<Request>>;

constexpr Method kCampaign =
    QueueMethod("/v3electionpb.Election/Campaign", "/v3/election/campaign",
                kQueueOf<v3electionpb::CampaignRequest>, "name lease", /*waits=*/true);
constexpr Method kProclaim =
    QueueMethod("/v3electionpb.Election/Proclaim", "/v3/election/proclaim",
                kLeaderKeyOf<v3electionpb::ProclaimRequest>, "leader name key rev lease");
constexpr Method kLeader = QueueMethod("/v3electionpb.Election/Leader", "/v3/election/leader",
                                       kQueueOf<v3electionpb::LeaderRequest>, "name");
constexpr Method kObserve = QueueMethod("/v3electionpb.Election/Observe", "/v3/election/observe",
                                        kQueueOf<v3electionpb::LeaderRequest>, "name");
constexpr Method kResign =
    QueueMethod("/v3electionpb.Election/Resign", "/v3/election/resign",
                kLeaderKeyOf<v3electionpb::ResignRequest>, "leader name key rev lease");

}  // namespace

void ElectionService::Register(MethodRegistry* registry) const {
  registry->AddUnary(kCampaign, rpc::TypedUnary(this, &ElectionService::Campaign));
  registry->AddUnary(kProclaim, rpc::TypedUnary(this, &ElectionService::Proclaim));
  registry->AddUnary(kLeader, BoundedRead(memory_, &session_queue_->gate(),
                                          rpc::TypedUnary(this, &ElectionService::Leader)));
  registry->AddUnary(kResign, rpc::TypedUnary(this, &ElectionService::Resign));
  registry->AddStream(kObserve, [this](std::shared_ptr<rpc::Stream> stream) {
    return std::make_unique<ElectionObserver>(session_queue_, memory_, std::move(stream));
  });
}

void ElectionService::Campaign(const rpc::Call& call, const v3electionpb::CampaignRequest& request,
                               rpc::UnaryDone done) const {
  const absl::Status served = session_queue_->gate().CheckServed();
  if (!served.ok()) return done(served, "");
  session_queue_->Enter(
      call, request.name(), request.lease(), request.value(),
      [this, &call, name = request.name(), value = request.value(),
       done = std::move(done)](absl::StatusOr<SessionQueue::Place> entered) {
        if (!entered.ok()) return done(entered.status(), "");
        const SessionQueue::Place place = *std::move(entered);
        if (place.value == value) return AwaitLead(call, name, place, done);
        // The session already takes part in this election, but with another value. So the value is
        // updated.
        session_queue_->Run(
            call,
            IfCreatedAt(place.key, place.create_revision, PutOf(place.key, value, place.lease)),
            [this, &call, name, place, done](absl::StatusOr<etcdserverpb::TxnResponse> said) {
              if (said.ok() && said->succeeded()) return AwaitLead(call, name, place, done);
              session_queue_->Leave(place);
              done(said.ok() ? NotLeading() : said.status(), "");
            });
      });
}

void ElectionService::AwaitLead(const rpc::Call& call, const std::string& name,
                                const SessionQueue::Place& place, rpc::UnaryDone done) const {
  session_queue_->Await(
      call, place, [this, name, place, done = std::move(done)](absl::Status turn) {
        if (!turn.ok()) return done(turn, "");
        // The user may have lost his right while he waited. It does not matter if his token has
        // expired.
        const absl::Status allowed =
            session_queue_->state().auth()->CheckWrite(place.caller, place.key, "");
        if (!allowed.ok()) {
          session_queue_->Leave(place);
          return done(AsUnknown(FromStore(allowed)), "");
        }
        v3electionpb::CampaignResponse response;
        *response.mutable_header() = place.header;
        response.mutable_leader()->set_name(name);
        response.mutable_leader()->set_key(place.key);
        response.mutable_leader()->set_rev(place.create_revision);
        response.mutable_leader()->set_lease(place.lease);
        rpc::Reply(done, absl::OkStatus(), response);
      });
}

void ElectionService::Proclaim(const rpc::Call& call, const v3electionpb::ProclaimRequest& request,
                               rpc::UnaryDone done) const {
  const absl::Status served = session_queue_->gate().CheckServed();
  if (!served.ok()) return done(served, "");
  if (!request.has_leader()) return done(NoLeaderNamed(), "");
  const v3electionpb::LeaderKey& leader = request.leader();
  // Revision 0 would create the key.
  if (leader.rev() <= 0 && !leader.key().empty()) return done(NotLeading(), "");
  session_queue_->Run(
      call,
      IfCreatedAt(leader.key(), leader.rev(), PutOf(leader.key(), request.value(), leader.lease())),
      [done = std::move(done)](const absl::StatusOr<etcdserverpb::TxnResponse>& said) {
        if (!said.ok()) return done(said.status(), "");
        if (!said->succeeded()) return done(NotLeading(), "");
        v3electionpb::ProclaimResponse response;
        *response.mutable_header() = said->header();
        rpc::Reply(done, absl::OkStatus(), response);
      });
}

void ElectionService::Leader(const rpc::Call& call, const v3electionpb::LeaderRequest& request,
                             rpc::UnaryDone done) const {
  const absl::Status served = session_queue_->gate().CheckServed();
  if (!served.ok()) return done(served, "");
  const auto caller = session_queue_->gate().CallerOf(call);
  if (!caller.ok()) return done(AsUnknown(caller.status()), "");
  session_queue_->Read(call, *caller, FirstCreatedUnder(request.name() + "/"),
                       [done = std::move(done)](absl::StatusOr<etcdserverpb::RangeResponse> found) {
                         if (!found.ok()) return done(found.status(), "");
                         if (found->kvs_size() == 0) {
                           return done(absl::UnknownError("election: no leader"), "");
                         }
                         v3electionpb::LeaderResponse response;
                         *response.mutable_header() = found->header();
                         response.mutable_kv()->Swap(found->mutable_kvs(0));
                         rpc::Reply(done, absl::OkStatus(), response);
                       });
}

void ElectionService::Resign(const rpc::Call& call, const v3electionpb::ResignRequest& request,
                             rpc::UnaryDone done) const {
  const absl::Status served = session_queue_->gate().CheckServed();
  if (!served.ok()) return done(served, "");
  if (!request.has_leader()) return done(NoLeaderNamed(), "");
  etcdserverpb::RequestOp remove;
  remove.mutable_request_delete_range()->set_key(request.leader().key());
  session_queue_->Run(
      call, IfCreatedAt(request.leader().key(), request.leader().rev(), remove),
      [done = std::move(done)](const absl::StatusOr<etcdserverpb::TxnResponse>& gone) {
        if (!gone.ok()) return done(gone.status(), "");
        v3electionpb::ResignResponse response;
        *response.mutable_header() = gone->header();
        rpc::Reply(done, absl::OkStatus(), response);
      });
}

}  // namespace server
