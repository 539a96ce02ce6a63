// SPDX-License-Identifier: Apache-2.0

#include "server/auth/token_reporter.h"

#include <chrono>

#include "proto/etcd/raft_internal.pb.h"

namespace server {
namespace {

constexpr int kReportsPerTtl = 10;
constexpr int kReportsOfTokenPerTtl = 4;

}  // namespace

void TokenReporter::Start(const base::Clock* clock, const State* state) {
  if (authenticator_->renewal() == base::Duration::zero()) return;
  const auto step = [this, clock, state] {
    ReportIfDue(clock->Now());
    if (state->auth_enabled()) KeepAwake();
    return due_ - clock->Now();
  };
  worker_.Repeat("tokens", step, base::Worker::kUntilWoken);
}

void TokenReporter::ReportIfDue(base::TimePoint now) {
  const base::Duration ttl = authenticator_->renewal();
  if (ttl == base::Duration::zero() || now < due_) return;
  due_ = now + ttl / kReportsPerTtl;
  etcdserverpb::InternalRaftRequest command;
  *command.mutable_token_uses() = authenticator_->UnreportedUses(
      std::chrono::ceil<std::chrono::seconds>(ttl / kReportsOfTokenPerTtl));
  if (command.token_uses().uses().empty()) return;
  replica_->Publish(command.SerializeAsString(), due_, [](const raft::PublishOutcome&) {});
}

}  // namespace server
