// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/server/features/nacos/naming/faulty_member.h"

#include <algorithm>
#include <utility>

#include "server/limits/request_limits.h"
#include "server/replica/errors.h"
#include "store/format/errors.h"
#include "store/format/state_format.h"
#include "store/kv/view.h"

namespace nacos {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool HasPut(const etcdserverpb::TxnRequest& txn) {
  return std::ranges::any_of(txn.success(), &etcdserverpb::RequestOp::has_request_put);
}

}  // namespace

FaultyMember::FaultyMember(base::Random* random)
    : random_(*random),
      gate_({.format = [] { return base::kNewestFormat; }}, this, &clock_),
      backend_{.methods = &methods_,
               .clock = &clock_,
               .check_serving = [] { return absl::OkStatus(); },
               .await_room = [](const auto& write) { write(); }} {
  const raft::ApplyItem format =
      machine_.Item(store::EncodeFormat(base::kNewestFormat), raft::EntryKind::kFormat);
  std::vector<raft::ApplyResult> results;
  machine_->Apply({&format, 1}, &results);
  methods_.AddUnary(kTxnMethod,
                    [this](const rpc::Call& call, const std::string& bytes, const auto& done) {
                      Command command;
                      EXPECT_TRUE(command.mutable_txn()->ParseFromString(bytes));
                      Serve(call, command, HasPut(command.txn()), done);
                    });
  methods_.AddUnary("/etcdserverpb.Lease/LeaseGrant",
                    [this](const rpc::Call& call, const std::string& bytes, const auto& done) {
                      Command command;
                      EXPECT_TRUE(command.mutable_lease_grant()->ParseFromString(bytes));
                      command.mutable_lease_grant()->set_id(++last_lease_);
                      Serve(call, command, /*needs_space=*/true, done);
                    });
  parts_.gather_needs = std::bind_front(&Registrar::ListNeeds, &registrar_);
  AgeLeases();
}

void FaultyMember::After(base::Duration pause, std::function<void()> event) {
  events_.emplace(clock_.now + pause, std::move(event));
}

void FaultyMember::Run(base::Duration time) {
  const base::TimePoint end = clock_.now + time;
  while (clock_.now < end && !testing::Test::HasFailure()) {
    // A job may post further ones.
    for (int i = 0; i < 3; ++i) registrar_.loop().Turn();
    clock_.now = std::min({end, events_.begin()->first, clock_.now + milliseconds(100)});
    if (events_.begin()->first <= clock_.now) events_.extract(events_.begin()).mapped()();
  }
}

absl::Status FaultyMember::Apply(const Command& command) { return ApplyAndTell(command).status; }

void FaultyMember::SetLimit(int64_t keys, int64_t bytes) {
  store::Limit limit;
  limit.set_name("registry");
  limit.set_keys_max(keys == 0 ? 1000 : keys);
  limit.set_bytes_max(bytes);
  Command command;
  *command.mutable_limit_set() = state_.CountFor(limit).value();
  EXPECT_TRUE(Apply(command).ok());
}

void FaultyMember::SetFull(bool is_full) {
  Command command;
  command.mutable_alarm()->set_action(is_full ? etcdserverpb::AlarmRequest::ACTIVATE
                                              : etcdserverpb::AlarmRequest::DEACTIVATE);
  command.mutable_alarm()->set_memberid(1);
  command.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
  EXPECT_TRUE(Apply(command).ok());
}

bool FaultyMember::HasRoomFor(int64_t more_keys, int64_t more_bytes) const {
  const auto fits = [](int64_t used, int64_t more, int64_t most) {
    return more <= 0 || most == 0 || used + more <= most;
  };
  return !state_.no_space() && std::ranges::all_of(state_.limits(), [&](const auto& one) {
    return fits(one.keys(), more_keys, one.limit().keys_max()) &&
           fits(one.bytes(), more_bytes, one.limit().bytes_max());
  });
}

int64_t FaultyMember::TtlOf(const std::string& key) const {
  return stored_.contains(key) ? leases_.at(stored_.at(key).lease) : 0;
}

absl::Status FaultyMember::Admit(const rpc::Call& call, bool needs_space) {
  const std::string token(call.Metadata("token").value_or(""));
  ++calls[token];
  if (expired_tokens.contains(token))
    return absl::UnauthenticatedError("etcdserver: invalid auth token");
  if (requests_per_second != 0 && !call.Metadata(server::kUncountedMetadata)) {
    const base::TimePoint end =
        std::max(requests_used_until_, clock_.now) + milliseconds(1000 / requests_per_second);
    if (end > clock_.now + seconds(1))
      return server::FromStore(store::LimitReached("slow", "so many requests a second"));
    requests_used_until_ = end;
  }
  return needs_space && state_.no_space() ? server::ErrorStatus(server::WireError::kNoSpace)
                                          : absl::OkStatus();
}

void FaultyMember::Serve(const rpc::Call& call, Command command, bool needs_space,
                         const rpc::UnaryDone& done) {
  if (const absl::Status admitted = Admit(call, needs_space); !admitted.ok())
    return done(admitted, "");
  command.set_uses_margin(call.may_use_margin());
  Publish(command.SerializeAsString(), base::kForever, [done](const raft::PublishOutcome& outcome) {
    if (outcome.kind != raft::PublishOutcome::Kind::kApplied)
      return done(server::FromPublish(outcome.kind, false), "");
    done(server::FromStore(outcome.result.status), outcome.result.response);
  });
}

void FaultyMember::Publish(std::string bytes, base::TimePoint, raft::PublishDone done) {
  Command command;
  EXPECT_TRUE(command.ParseFromString(bytes));
  const auto append = [this](uint64_t ms_max, std::function<void()> apply) {
    log_ends_at_ = std::max(log_ends_at_, clock_.now + milliseconds(random_.Between(1, ms_max)));
    events_.emplace(log_ends_at_, std::move(apply));
  };
  if (has_quorum || random_.Chance(0.3))
    return append(
        30, [=, this] { done({raft::PublishOutcome::Kind::kApplied, ApplyAndTell(command)}); });
  if (random_.Chance(0.6)) append(1500, [=, this] { ApplyAndTell(command); });
  After(milliseconds(random_.Between(1, 1500)),
        [done] { done({raft::PublishOutcome::Kind::kUnknown}); });
}

raft::ApplyResult FaultyMember::ApplyAndTell(const Command& command) {
  raft::ApplyResult result = machine_.Apply(command);
  if (command.has_lease_grant() && result.status.ok())
    leases_[command.lease_grant().id()] = command.lease_grant().ttl();
  if (command.has_lease_revoke()) leases_.erase(command.lease_revoke().id());

  etcdserverpb::RangeRequest all;
  all.set_key("/");
  all.set_range_end("0");
  auto before = std::exchange(stored_, {});
  std::vector<std::string> changed;
  const etcdserverpb::RangeResponse found = machine_.Range(all);
  for (const auto& kv : found.kvs()) {
    const Stored& now = stored_[kv.key()] = {kv.lease(), kv.value()};
    const auto earlier = before.extract(kv.key());
    if (!earlier || earlier.mapped() != now) changed.push_back(kv.key());
  }
  for (const auto& [key, gone] : before) changed.push_back(key);
  registrar_.loop().Tell(std::move(changed));
  if (on_change) on_change();
  return result;
}

void FaultyMember::AgeLeases() {
  After(seconds(1), [this] { AgeLeases(); });
  if (!has_quorum) return;
  for (auto& [id, ttl] : leases_) {
    if (--ttl > 0) continue;
    Command command;
    command.mutable_lease_revoke()->set_id(id);
    Publish(command.SerializeAsString(), base::kForever, [](const auto&) {});
  }
}

void FaultyMember::KeepAlive(int64_t lease, base::TimePoint, KeepAliveDone done) {
  if (!has_quorum) return done(server::ErrorStatus(server::WireError::kNoLeader));
  done(leases_.contains(lease) ? leases_[lease] = kSessionTtl.count() : 0);
}

void FaultyMember::TimeToLive(int64_t lease, bool, base::TimePoint, TimeToLiveDone done) {
  if (!has_quorum) return done(server::ErrorStatus(server::WireError::kNoLeader));
  datum::peer::LeaseTimeToLiveAnswer answer;
  answer.set_found(leases_.contains(lease));
  if (answer.found()) answer.set_ttl(leases_[lease]);
  done(answer);
}

}  // namespace nacos
