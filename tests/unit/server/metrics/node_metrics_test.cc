// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/node_metrics.h"

#include "glog/logging.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/metrics/call_metrics.h"
#include "tests/unit/server/lone_member.h"
#include "tests/unit/server/open_method.h"

namespace server {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;
using testing::Not;

// A log whose writes and syncs take time.
class SlowLog final : public raft::LogStore {
 public:
  explicit SlowLog(LoneClock* clock) : clock_(*clock) {}
  void Append(std::span<const raft::EntryRef>) override { clock_.now += milliseconds(1); }
  void Sync() override { clock_.now += milliseconds(6); }
  absl::StatusOr<std::vector<raft::EntryRef>> Read(raft::Index, size_t) override {
    return absl::OutOfRangeError("empty");
  }
  void Restart(raft::LogPosition) override {}
  raft::LogPosition Release(raft::Index) override { return {}; }

 private:
  LoneClock& clock_;
};

class NoSnapshots final : public raft::SnapshotTransport {
 public:
  void SendSnapshot(raft::NodeId, raft::Term, Done done) override {
    done(absl::UnavailableError("gone"));
  }
  void Discard(uint64_t) override {}
};

class NodeMetricsTest : public testing::Test {
 protected:
  NodeMetricsTest() {
    raft::NodePorts ports = {};
    ports.clock = &clock_;
    ports.log = &log_;
    ports.machine = replica_.machine();
    ports.snapshots = &snapshots_;
    ports_ = metrics_.Measure(ports);
  }

  static raft::EntryRef Put(uint64_t index) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_put()->set_key("k");
    auto entry = std::make_shared<raft::Entry>();
    entry->index = raft::Index(index);
    entry->term = raft::Term(4);
    entry->command = request.SerializeAsString();
    return entry;
  }
  std::string Text() const {
    MetricsPage page;
    metrics_.WriteTo(&page);
    return page.Text();
  }

  LoneClock clock_;
  LoneReplica replica_;
  SlowLog log_{&clock_};
  NoSnapshots snapshots_;
  NodeMetrics metrics_{&clock_};
  raft::NodePorts ports_;
};

// Holds all publishes until they are ended by the test.
class HoldingReplica final : public Replica {
 public:
  void Publish(std::string, base::TimePoint, raft::PublishDone done) override {
    held.push_back(std::move(done));
  }
  void ChangeConfiguration(std::string, raft::Index, base::TimePoint, raft::PublishDone) override {}
  void TransferLeadership(raft::NodeId) override {}
  void ReadIndex(base::TimePoint, raft::ReadDone done) override {
    done(raft::ReadOutcome::kTimedOut);
  }
  void LocalRead(raft::ReadDone) override {}
  raft::NodeStatus status() const override { return {}; }

  std::vector<raft::PublishDone> held;
};

TEST_F(NodeMetricsTest, MeasuresTheStagesOfAWrite) {
  HoldingReplica holding;
  Replica* const measured = metrics_.Measure(&holding);
  measured->Publish("", base::kForever, [](const raft::PublishOutcome&) {});
  clock_.now += milliseconds(2);
  const std::vector<raft::EntryRef> entries = {Put(1), Put(2)};
  ports_.log->Append(entries);
  ports_.log->Sync();
  clock_.now += milliseconds(20);
  std::vector<raft::ApplyResult> results;
  const std::vector<raft::ApplyItem> items = {{entries[0], false}, {entries[1], true}};
  ports_.machine->Apply(items, &results);
  EXPECT_EQ(results.size(), 2u);
  holding.held[0]({raft::PublishOutcome::Kind::kApplied, {}, raft::Index(2)});

  const std::string text = Text();
  const std::string sum = "datum_write_stage_duration_seconds_sum{stage=\"";
  EXPECT_THAT(text, HasSubstr(sum + "queue\"} 0.002"));
  EXPECT_THAT(text, HasSubstr(sum + "log\"} 0.007"));
  EXPECT_THAT(text, HasSubstr(sum + "quorum\"} 0.02"));
  EXPECT_THAT(text, HasSubstr("datum_write_stage_duration_seconds_count{stage=\"apply\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("etcd_disk_wal_fsync_duration_seconds_sum 0.006"));
  EXPECT_THAT(text, HasSubstr("datum_log_entries_per_sync_sum 2\n"));
  EXPECT_THAT(text, HasSubstr("etcd_server_apply_duration_seconds_count{op=\"Put\","
                              "success=\"true\",version=\"v3\"} 2\n"));
}

// Collects the lines of the log.
class Lines final : public google::LogSink {
 public:
  Lines() { google::AddLogSink(this); }
  ~Lines() override { google::RemoveLogSink(this); }
  void send(google::LogSeverity, const char*, const char*, int, const google::LogMessageTime&,
            const char* text, size_t size) override {
    all.emplace_back(text, size);
  }
  using google::LogSink::send;

  std::vector<std::string> all;
};

TEST_F(NodeMetricsTest, ASlowWriteIsLoggedWithItsStages) {
  constexpr char kPut[] = "/etcdserverpb.KV/Put";
  HoldingReplica holding;
  Replica* const measured = metrics_.Measure(&holding);
  MethodRegistry registry;
  registry.AddUnary(
      OpenMethod(kPut), [&](const rpc::Call&, std::string request, rpc::UnaryDone done) {
        measured->Publish(std::move(request), base::kForever,
                          [done](const raft::PublishOutcome&) { done(absl::OkStatus(), "1234"); });
      });
  SlowCalls slow(milliseconds(300), &metrics_.write_stages());
  CallMetrics calls(&clock_, /*extensive=*/false, &slow);
  calls.Measure(&registry);

  const Lines lines;
  const LoneCall call;
  uint64_t index = 0;
  for (const int quorum_ms : {100, 400}) {
    std::get<rpc::UnaryHandler> (*registry.Find(kPut))(call, "put",
                                                       [](absl::Status, rpc::Answer) {});
    clock_.now += milliseconds(2);
    const std::vector<raft::EntryRef> entries = {Put(++index)};
    ports_.log->Append(entries);
    ports_.log->Sync();
    clock_.now += milliseconds(quorum_ms);
    std::vector<raft::ApplyResult> results;
    const raft::ApplyItem item = {entries[0], true};
    ports_.machine->Apply({&item, 1}, &results);
    clock_.now += milliseconds(1);
    holding.held.back()({raft::PublishOutcome::Kind::kApplied, {}, raft::Index(index)});
  }
  EXPECT_THAT(lines.all, testing::ElementsAre(
                             "slow request stats method=/etcdserverpb.KV/Put client=test status=OK "
                             "duration_ms=410 request_bytes=3 response_bytes=4 queue_ms=2 "
                             "log_ms=7 quorum_ms=400 apply_ms=0 rest_ms=1"));
}

TEST_F(NodeMetricsTest, CountsPendingAndFailedRequests) {
  HoldingReplica holding;
  Replica* const measured = metrics_.Measure(&holding);
  int ended = 0;
  for (int i = 0; i < 3; ++i) {
    measured->Publish("", base::kForever, [&](const raft::PublishOutcome&) { ++ended; });
  }
  holding.held[0]({raft::PublishOutcome::Kind::kApplied, {}});
  holding.held[1]({raft::PublishOutcome::Kind::kTimedOut, {}});
  measured->ReadIndex(base::kForever, [&](raft::ReadOutcome) { ++ended; });
  EXPECT_EQ(ended, 3);
  const std::string text = Text();
  EXPECT_THAT(text, HasSubstr("etcd_server_proposals_pending 1\n"));
  EXPECT_THAT(text, HasSubstr("etcd_server_proposals_failed_total 1\n"));
  EXPECT_THAT(text, HasSubstr("etcd_server_read_indexes_failed_total 1\n"));
}

TEST_F(NodeMetricsTest, CountsOnlyChangesToAnotherLeader) {
  raft::NodeStatus status;
  for (const uint64_t leader : {0, 5, 0, 5, 6, 0, 6}) {
    status.leader = raft::NodeId(leader);
    metrics_.OnStatus(status);
  }
  EXPECT_THAT(Text(), HasSubstr("etcd_server_leader_changes_seen_total 2\n"));
}

TEST_F(NodeMetricsTest, CountsSnapshotsForEachPeer) {
  EXPECT_THAT(Text(), Not(HasSubstr("etcd_network_snapshot_send_failures{")));
  bool ended = false;
  ports_.snapshots->SendSnapshot(raft::NodeId(0xa1), raft::Term(4),
                                 [&](const absl::StatusOr<raft::LogPosition>&) { ended = true; });
  EXPECT_TRUE(ended);
  EXPECT_THAT(Text(), HasSubstr("etcd_network_snapshot_send_failures{To=\"a1\"} 1\n"));
  EXPECT_THAT(Text(), HasSubstr("etcd_network_snapshot_send_inflights_total{To=\"a1\"} 0\n"));
}

}  // namespace
}  // namespace server
