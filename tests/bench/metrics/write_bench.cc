// SPDX-License-Identifier: Apache-2.0
//
// What the metrics of a write cost. The exit code is 1 if that is 2 us or more.
//
//   ./bazelw run //tests/bench/metrics:write_bench

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>

#include "glog/logging.h"
#include "server/metrics/call_metrics.h"
#include "server/metrics/node_metrics.h"
#include "tests/unit/server/lone_member.h"
#include "tests/unit/server/open_method.h"

namespace server {
namespace {

constexpr char kPut[] = "/etcdserverpb.KV/Put";
constexpr int kRounds = 200;
constexpr int kWrites = 1000;
// The goal is 0.2 us. Only a lock that threads wait for, a system call or a search through all
// metrics for each write would exceed this limit.
constexpr double kNanosecondsMax = 2'000;

// Ends each write at once, so that almost only the metrics take time.
class InstantReplica final : public Replica {
 public:
  void Publish(std::string, base::TimePoint, raft::PublishDone done) override {
    done({raft::PublishOutcome::Kind::kApplied, {}, raft::Index(1)});
  }
  void ChangeConfiguration(std::string, raft::Index, base::TimePoint, raft::PublishDone) override {}
  void TransferLeadership(raft::NodeId) override {}
  void ReadIndex(base::TimePoint, raft::ReadDone) override {}
  void LocalRead(raft::ReadDone) override {}
  raft::NodeStatus status() const override { return {}; }
};

rpc::UnaryHandler PutTo(Replica* replica) {
  return [replica](const rpc::Call&, std::string request, rpc::UnaryDone done) {
    replica->Publish(std::move(request), base::kForever,
                     [done = std::move(done)](const raft::PublishOutcome&) {
                       done(absl::OkStatus(), std::string());
                     });
  };
}

// The time of one write. The fastest of many short rounds was not interrupted by other processes.
double NanosecondsOfAWrite(const MethodRegistry& registry) {
  const base::SystemClock clock;
  const LoneCall call;
  const auto& put = std::get<rpc::UnaryHandler>(*registry.Find(kPut));
  base::Duration fastest = base::Duration::max();
  int ended = 0;
  for (int round = 0; round < kRounds; ++round) {
    const base::TimePoint began = clock.Now();
    for (int i = 0; i < kWrites; ++i) {
      put(call, std::string(), [&ended](const absl::Status&, const rpc::Answer&) { ++ended; });
    }
    fastest = std::min(fastest, clock.Now() - began);
  }
  CHECK_EQ(ended, kRounds * kWrites);
  return static_cast<double>(fastest.count()) / kWrites;
}

double NanosecondsOfTheMetrics() {
  const LoneClock clock;
  InstantReplica replica;
  NodeMetrics node(&clock);
  SlowCalls slow(std::chrono::hours(1), &node.write_stages());
  CallMetrics calls(&clock, /*extensive=*/false, &slow);
  MethodRegistry plain;
  MethodRegistry measured;
  plain.AddUnary(OpenMethod(kPut), PutTo(&replica));
  measured.AddUnary(OpenMethod(kPut), PutTo(node.Measure(&replica)));
  calls.Measure(&measured);
  return NanosecondsOfAWrite(measured) - NanosecondsOfAWrite(plain);
}

}  // namespace
}  // namespace server

int main() {
  const double cost = server::NanosecondsOfTheMetrics();
  std::printf("the metrics of a write take %.0f ns\n", cost);
  return cost < server::kNanosecondsMax ? 0 : 1;
}
