// SPDX-License-Identifier: Apache-2.0

#include "server/api/lock_service.h"

#include <utility>

#include "rpc/typed.h"
#include "server/replica/errors.h"

namespace server {
namespace {

void Answer(const rpc::UnaryDone& done, const SessionQueue::Place& place,
            const etcdserverpb::ResponseHeader& header) {
  v3lockpb::LockResponse response;
  *response.mutable_header() = header;
  response.set_key(place.key);
  rpc::Reply(done, absl::OkStatus(), response);
}

constexpr Method kLock = QueueMethod("/v3lockpb.Lock/Lock", "/v3/lock/lock",
                                     kQueueOf<v3lockpb::LockRequest>, "name lease", /*waits=*/true);
constexpr Method kUnlock =
    QueueMethod("/v3lockpb.Lock/Unlock", "/v3/lock/unlock", kKeyOf<v3lockpb::UnlockRequest>, "key");

}  // namespace

void LockService::Register(MethodRegistry* registry) const {
  registry->AddUnary(kLock, rpc::TypedUnary(this, &LockService::Lock));
  registry->AddUnary(kUnlock, rpc::TypedUnary(this, &LockService::Unlock));
}

void LockService::Lock(const rpc::Call& call, const v3lockpb::LockRequest& request,
                       rpc::UnaryDone done) const {
  const absl::Status served = session_queue_->gate().CheckServed();
  if (!served.ok()) return done(served, "");
  session_queue_->Enter(
      call, request.name(), request.lease(), "",
      [this, &call, done = std::move(done)](absl::StatusOr<SessionQueue::Place> entered) {
        if (!entered.ok()) return done(entered.status(), "");
        const SessionQueue::Place place = *std::move(entered);
        if (place.is_first) return Answer(done, place, place.header);
        session_queue_->Await(call, place, [this, &call, place, done](absl::Status turn) {
          if (!turn.ok()) return done(turn, "");
          Confirm(call, place, done);
        });
      });
}

void LockService::Confirm(const rpc::Call& call, SessionQueue::Place place,
                          rpc::UnaryDone done) const {
  etcdserverpb::RangeRequest own;
  own.set_key(place.key);
  // The leader has just committed the release, so it needs no round to be current. A follower may
  // be far behind, and so may a leader that was paused. Like any grant, this one may arrive late.
  const raft::NodeStatus node = session_queue_->gate().replica().status();
  own.set_serializable(session_queue_->gate().Now() < node.unrivalled_until &&
                       node.commit_wait == raft::CommitWait::kNone);
  const store::Caller caller = place.caller;
  session_queue_->Read(
      call, caller, own,
      [this, &call, place = std::move(place),
       done = std::move(done)](absl::StatusOr<etcdserverpb::RangeResponse> found) {
        // The session may have left the queue and entered it again, behind others.
        const bool stands = found.ok() && found->kvs_size() > 0 &&
                            found->kvs(0).create_revision() == place.create_revision;
        if (found.ok() && !stands) {
          return done(absl::UnknownError("mutex: session is expired"), "");
        }
        if (found.ok() && !call.cancelled()) return Answer(done, place, found->header());
        // The client will not learn that it has the lock. So release the lock now, and not only
        // when the lease ends.
        session_queue_->Leave(place);
        done(found.ok() ? absl::CancelledError("context canceled") : found.status(), "");
      });
}

void LockService::Unlock(const rpc::Call& call, const v3lockpb::UnlockRequest& request,
                         rpc::UnaryDone done) const {
  const absl::Status served = session_queue_->gate().CheckServed();
  if (!served.ok()) return done(served, "");
  if (request.key().empty()) {
    return done(AsUnknown(ErrorStatus(WireError::kEmptyKey)), "");
  }
  etcdserverpb::InternalRaftRequest command;
  command.mutable_delete_range()->set_key(request.key());
  session_queue_->gate().Publish(
      call, command, [done = std::move(done)](absl::Status status, std::string bytes) {
        if (!status.ok()) return done(AsUnknown(status), "");
        const auto deleted = rpc::Decode<etcdserverpb::DeleteRangeResponse>(bytes);
        if (!deleted.ok()) return done(deleted.status(), "");
        v3lockpb::UnlockResponse response;
        *response.mutable_header() = deleted->header();
        rpc::Reply(done, absl::OkStatus(), response);
      });
}

}  // namespace server
