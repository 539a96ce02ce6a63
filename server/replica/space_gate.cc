// SPDX-License-Identifier: Apache-2.0

#include "server/replica/space_gate.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/status.h"
#include "server/replica/errors.h"
#include "store/auth/rights.h"
#include "store/format/state_format.h"
#include "store/kv/write_cost.h"

namespace server {

absl::Status SpaceGate::CheckRights(const store::Caller& caller,
                                    const etcdserverpb::InternalRaftRequest& request) const {
  const std::shared_ptr<const store::AuthView> view = state_->auth();
  RETURN_IF_ERROR(view->CheckUser(caller));
  if (!view->enabled) return absl::OkStatus();
  const auto keys_of_lease = [this](int64_t lease) { return state_->KeysOfLease(lease); };
  const store::Access access(*view, caller);
  const store::Rights rights(access, keys_of_lease);
  if (request.has_put()) return rights.Check(request.put());
  if (request.has_delete_range()) return rights.Check(request.delete_range());
  if (request.has_txn()) return rights.Check(request.txn());
  return absl::OkStatus();
}

absl::Status SpaceGate::CheckRoomFor(const etcdserverpb::TxnRequest& txn) const {
  for (const auto* operations : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& operation : *operations) {
      if (operation.has_request_txn()) RETURN_IF_ERROR(CheckRoomFor(operation.request_txn()));
      if (operation.has_request_delete_range())
        RETURN_IF_ERROR(check_room_(operation.request_delete_range()));
    }
  }
  return absl::OkStatus();
}

absl::Status SpaceGate::CheckDeletes(const rpc::Call& call,
                                     const etcdserverpb::InternalRaftRequest& request) const {
  if (!check_room_) return absl::OkStatus();
  absl::Status room =
      request.has_txn() ? CheckRoomFor(request.txn()) : check_room_(request.delete_range());
  if (room.ok()) return room;
  // The error tells the size of the range.
  ASSIGN_OR_RETURN(const store::Caller caller, gate_->CallerOf(call));
  RETURN_IF_ERROR(FromStore(CheckRights(caller, request)));
  return room;
}

uint64_t SpaceGate::CostOf(const rpc::Call& call,
                           const etcdserverpb::InternalRaftRequest& request) const {
  uint64_t cost = 0;
  const auto measure = [&](const std::shared_ptr<const store::View>& view) {
    ASSIGN_OR_RETURN(const store::Caller caller, gate_->CallerOf(call));
    ASSIGN_OR_RETURN(cost, store::WriteCost(request, caller.user, *view));
    return absl::OkStatus();
  };
  // The gate reports an unknown caller and a lost state.
  state_->WithView(measure).IgnoreError();
  return cost;
}

void SpaceGate::PublishInMargin(const rpc::Call& call, etcdserverpb::InternalRaftRequest request,
                                rpc::UnaryDone done) const {
  if (gate_->options().format() < store::kFormatOfWiderRegistry ||
      !quota_->MarginAdmits(request.ByteSizeLong()))
    return done(ErrorStatus(WireError::kNoSpace), "");
  request.set_uses_margin(true);
  gate_->Publish(call, request, std::move(done));
}

void SpaceGate::Publish(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& request,
                        rpc::UnaryDone done) const {
  if (call.may_use_margin() && state_->no_space())
    return PublishInMargin(call, request, std::move(done));
  // The write would be refused when it is applied, but would take space in the log until then.
  if (state_->no_space()) return done(ErrorStatus(WireError::kNoSpace), "");
  // An alarm may be ahead of this write in the log.
  if (call.may_use_margin() && !request.uses_margin() &&
      gate_->options().format() >= store::kFormatOfWiderRegistry) {
    etcdserverpb::InternalRaftRequest marked = request;
    marked.set_uses_margin(true);
    return Publish(call, marked, std::move(done));
  }
  const uint64_t bytes = request.ByteSizeLong();
  // Far from the quota, no write needs a closer look.
  if (quota_->Fits(bytes + store::WriteCostAtMost(request, gate_->options().max_request_bytes))) {
    return gate_->Publish(call, request, std::move(done));
  }
  const uint64_t cost = std::max(bytes, CostOf(call, request));
  // etcd raises the alarm if the request itself does not fit.
  const bool spares_others =
      quota_->HasSpaceAgain() && (request.has_apply_message() || quota_->Fits(bytes));
  if (spares_others && !quota_->Fits(cost)) return done(ErrorStatus(WireError::kNoSpace), "");
  if (quota_->Admits(cost)) return gate_->Publish(call, request, std::move(done));
  // The alarm stops all writers, so only a client that may write these keys may cause it.
  const auto caller = gate_->CallerOf(call);
  if (!caller.ok()) return done(caller.status(), "");
  const absl::Status allowed = CheckRights(*caller, request);
  if (!allowed.ok()) return done(FromStore(allowed), "");
  etcdserverpb::InternalRaftRequest alarm;
  alarm.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.mutable_alarm()->set_memberid(gate_->options().member_id);
  alarm.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
  gate_->Publish(
      call, alarm,
      [this, &call, request, done = std::move(done)](const absl::Status& status, std::string) {
        if (status.ok() && call.may_use_margin()) return PublishInMargin(call, request, done);
        done(status.ok() ? ErrorStatus(WireError::kNoSpace) : status, "");
      });
}

}  // namespace server
