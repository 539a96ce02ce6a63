// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/conditions.h"

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "proto/etcd/raft_internal.pb.h"

namespace simulation {
namespace {

using std::chrono::milliseconds;

// The limits that docs/operations/failover.md states, in steps.
constexpr int kStepsOfAWrite = 4;
constexpr int kStepsOfAnElection = 20;
constexpr int kStepsOfARun = 70;
// Half of the default election timeout.
constexpr base::Duration kTimersInAStep = milliseconds(200);

// Small and large values are both frequent.
int64_t DrawUpTo(base::Random* random, int64_t most) {
  return static_cast<int64_t>(random->Between(1, random->Chance(0.6) ? most : most / 30));
}

}  // namespace

Conditions Conditions::Draw(uint64_t seed) {
  base::Random random(seed * 2 + 1);
  const auto draw = [&] {
    return Host{milliseconds(DrawUpTo(&random, 2000)), milliseconds(DrawUpTo(&random, 500)),
                125'000 * DrawUpTo(&random, 60)};
  };
  Conditions conditions = {std::vector(seed % 2 == 0 ? 3 : 5, draw())};
  const bool disks_differ = random.Chance(0.5);
  const bool links_differ = random.Chance(0.5);
  for (Host& host : conditions.hosts) {
    const base::Duration sync = disks_differ ? draw().sync : host.sync;
    if (links_differ) host = draw();
    host.sync = sync;
  }
  if (random.Chance(0.2)) conditions.large_bytes = 150'000;
  return conditions;
}

base::Duration Conditions::Step() const {
  const int64_t rate = std::ranges::min(hosts, {}, &Host::bytes_per_second).bytes_per_second;
  return kTimersInAStep + std::ranges::max(hosts, {}, &Host::sync).sync +
         std::ranges::max(hosts, {}, &Host::round_trip).round_trip +
         milliseconds(large_bytes * 1000 / rate);
}

base::Duration Conditions::RunLength() const { return kStepsOfARun * Step(); }

std::string Conditions::Describe() const {
  std::string text = absl::StrCat("a step takes ", Step() / milliseconds(1), " ms");
  for (const Host& host : hosts) {
    absl::StrAppend(&text, "; sync ", host.sync / milliseconds(1), " ms, round trip ",
                    host.round_trip / milliseconds(1), " ms, ", host.bytes_per_second / 125'000,
                    " Mbit/s");
  }
  return text;
}

ProgressChecker::ProgressChecker(const Conditions* conditions, World* world, Checker* checker,
                                 const std::vector<std::unique_ptr<SimNode>>* nodes)
    : conditions_(*conditions),
      world_(*world),
      checker_(*checker),
      nodes_(*nodes),
      step_(conditions->Step()),
      end_(world->now() + conditions->RunLength()),
      kill_at_(world->now() + conditions->RunLength() / 2),
      disturbed_at_(world->now()),
      acknowledged_at_(world->now()) {}

void ProgressChecker::Turn() {
  const base::TimePoint now = world_.now();
  raft::Term term;
  for (const auto& node : nodes_) {
    if (!node->running()) continue;
    term = std::max(term, node->core()->current_term());
    if (now < kill_at_ || node->core()->role() != raft::Role::kLeader) continue;
    // A loss of power breaks no connection.
    world_.random()->Chance(0.5) ? node->Kill() : node->LosePower(false);
    kill_at_ = base::kForever;
    disturbed_at_ = now;
  }
  Check(term);
  const bool is_large = now >= large_due_;
  if (is_large) large_due_ = now + 8 * step_;
  ReadAndWrite(is_large ? conditions_.large_bytes : 0);
  if (now < end_) world_.After(step_ / 2, [this] { Turn(); });
}

// The key does not exist, so the history of the other clients stays complete.
void ProgressChecker::ReadAndWrite(int64_t bytes) {
  SimNode* node = nullptr;
  while (node == nullptr || !node->running())
    node = nodes_[world_.random()->Below(nodes_.size())].get();
  node->Read(kStepsOfAWrite * step_, [this](raft::ReadOutcome outcome) {
    if (outcome == raft::ReadOutcome::kReady) read_at_ = world_.now();
  });
  etcdserverpb::InternalRaftRequest request;
  request.mutable_delete_range()->set_key(std::string(bytes + 1, '~'));
  node->Publish(request.SerializeAsString(), kStepsOfAWrite * step_,
                [this](const raft::PublishOutcome& outcome) {
                  if (outcome.kind == raft::PublishOutcome::Kind::kApplied)
                    acknowledged_at_ = world_.now();
                });
}

void ProgressChecker::Check(raft::Term term) {
  const base::TimePoint now = world_.now();
  const bool is_settled = now >= disturbed_at_ + kStepsOfAnElection * step_;
  if (!is_settled) settled_term_ = term;
  // One hand-over to a much faster disk may come late.
  if (term > settled_term_ + 1) checker_.Fail("progress: the term keeps rising");
  const int steps = is_settled && term == settled_term_ ? kStepsOfAWrite : kStepsOfAnElection;
  if (now > read_at_ + steps * step_)
    checker_.Fail(absl::StrCat("progress: no read is served for ", steps, " steps"));
  if (now > acknowledged_at_ + steps * step_)
    checker_.Fail(absl::StrCat("progress: no write is acknowledged for ", steps, " steps"));
}

}  // namespace simulation
