// SPDX-License-Identifier: Apache-2.0

#include "server/replica/space_gate.h"

#include <utility>

#include "base/status.h"
#include "server/replica/errors.h"
#include "store/auth/rights.h"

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
  if (request.has_txn()) return rights.Check(request.txn());
  return absl::OkStatus();
}

void SpaceGate::Publish(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& request,
                        rpc::UnaryDone done) const {
  // The write would be refused when it is applied, but would take space in the log until then.
  if (state_->no_space()) return done(ErrorStatus(WireError::kNoSpace), "");
  if (quota_->Admits(request.ByteSizeLong())) return gate_->Publish(call, request, std::move(done));
  // The alarm stops all writers, so only a client that may write these keys may cause it.
  const auto caller = gate_->CallerOf(call);
  if (!caller.ok()) return done(caller.status(), "");
  const absl::Status allowed = CheckRights(*caller, request);
  if (!allowed.ok()) return done(FromStore(allowed), "");
  etcdserverpb::InternalRaftRequest alarm;
  alarm.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.mutable_alarm()->set_memberid(gate_->options().member_id);
  alarm.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
  gate_->Publish(call, alarm, [done = std::move(done)](const absl::Status& status, std::string) {
    done(status.ok() ? ErrorStatus(WireError::kNoSpace) : status, "");
  });
}

}  // namespace server
