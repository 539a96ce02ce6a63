// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/expiry.h"

#include <cstdint>
#include <memory>

#include "store/policy/policy_state.h"

namespace server::policy {

void Expiry::Step() {
  if (gate_->Now() < next_) return;
  next_ = gate_->Now() + std::chrono::seconds(1);
  const raft::NodeStatus status = gate_->replica().status();
  if (status.leader != status.self || !gate_->CheckInCharge().ok()) return;
  const int64_t time_ms = gate_->CalendarMs();
  // Keep a closed proposal this long, because a client may repeat the call that has closed it.
  constexpr int64_t kKeptIfFullMs = 10'000;
  const bool is_full = state_->no_space();
  bool is_due = false;
  const auto look = [&](const std::shared_ptr<const store::View>& view) {
    for (const auto& [id, record] : view->policy->proposals) {
      const store::Proposal& proposal = record->proposal();
      const bool must_go = is_full && proposal.state() != store::Proposal::OPEN;
      is_due |= must_go ? std::abs(time_ms - proposal.closed_at_ms()) >= kKeptIfFullMs
                        : store::IsDue(proposal, view->clock(), time_ms);
    }
    for (const auto& [revision, wait] : view->policy->waits)
      is_due |= store::IsDue(*wait, time_ms, is_full);
    return absl::OkStatus();
  };
  // The format needs no check: a cluster with a proposal or a wait also knows this command.
  if (!state_->WithView(look).ok() || !is_due) return;
  etcdserverpb::InternalRaftRequest command;
  command.set_by_server(true);
  command.set_time_ms(static_cast<uint64_t>(time_ms));
  command.mutable_policy()->set_expire(true);
  gate_->replica().Publish(command.SerializeAsString(), next_, [](const raft::PublishOutcome&) {});
}

}  // namespace server::policy
