// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/server_metrics.h"

#include <fstream>
#include <iterator>
#include <regex>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/features/applications/feature.h"
#include "server/features/nacos/feature.h"
#include "server/features/policy/policy_metrics.h"
#include "tests/unit/server/auth/guarded_member.h"
#include "tests/unit/server/http/fake_exchange.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

using testing::HasSubstr;
using testing::Not;

class ServerMetricsTest : public testing::Test {
 protected:
  std::string Get() {
    rpc::HttpRequest request;
    request.method = "GET";
    request.path = "/metrics";
    const auto exchange = Send(metrics_.Handler(), request);
    EXPECT_EQ(exchange->status, 200);
    EXPECT_THAT(exchange->Field("content-type"), HasSubstr("text/plain; version=0.0.4"));
    return exchange->body();
  }

  std::vector<MetricsPage::Description> DescribeAll() {
    MetricsPage page = metrics_.Page();
    WritePolicyMetrics(nullptr, &page);
    WriteNacosMetrics(nullptr, &page);
    WriteApplicationMetrics({}, {}, &page);
    return page.Describe();
  }

  LoneClock clock_;
  LoneReplica replica_;
  MachineState state_{replica_.machine()};
  const HealthHandlers probes_{
      {.serializable_read = [](base::Duration, const auto& done) { done(absl::OkStatus()); }}};
  ServerMetrics metrics_{{.member_id = 0xa1, .extensive = true}, &clock_};
};

TEST_F(ServerMetricsTest, AnswersBeforeTheMemberHasStarted) {
  const std::string text = Get();
  EXPECT_THAT(text, HasSubstr("etcd_server_has_leader 0\n"));
  EXPECT_THAT(text, HasSubstr("etcd_server_id{server_id=\"a1\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("process_resident_memory_bytes "));
}

TEST_F(ServerMetricsTest, ShowsTheStateOfTheMember) {
  metrics_.Measure(replica_.machine());
  replica_.machine()->set_on_commit(
      [&](std::span<const store::WriteOperation> batch, const store::AppliedRecord& numbers) {
        metrics_.OnCommit(batch, numbers);
      });
  metrics_.Serve({.replica = &replica_,
                  .state = &state_,
                  .machine = replica_.machine(),
                  .quota_bytes = 1000,
                  .memories =
                      [] {
                        return std::vector<ServerMetrics::Memory>{{"answers", 5, 9}};
                      },
                  .health = &probes_,
                  .certificate_expiry = [] { return 1'800'000'000; },
                  .leases = [] { return ServerMetrics::Leases{.renewed = 6, .expired = 7}; }});
  etcdserverpb::InternalRaftRequest request;
  request.mutable_put()->set_key("a");
  replica_.ApplyNow(request.SerializeAsString());
  replica_.ApplyNow(request.SerializeAsString());
  request.mutable_put()->set_key("b");
  replica_.ApplyNow(request.SerializeAsString());
  request.Clear();
  request.mutable_delete_range()->set_key("b");
  replica_.ApplyNow(request.SerializeAsString());
  request.Clear();
  request.mutable_lease_grant()->set_id(9);
  request.mutable_lease_grant()->set_ttl(60);
  replica_.ApplyNow(request.SerializeAsString());
  EXPECT_THAT(Get(), HasSubstr("etcd_debugging_mvcc_db_compaction_last 0\n"));
  request.Clear();
  request.mutable_compaction()->set_revision(3);
  replica_.ApplyNow(request.SerializeAsString());
  Send([this](auto exchange) { return probes_.Checks(std::move(exchange)); },
       {.method = "GET", .path = "/livez"});
  replica_.node.commit_wait = raft::CommitWait::kOwnDisk;

  const std::string text = Get();
  EXPECT_THAT(text, HasSubstr("etcd_server_has_leader 1\n"));
  EXPECT_THAT(text, HasSubstr("etcd_mvcc_put_total 3\n"));
  EXPECT_THAT(text, HasSubstr("etcd_mvcc_delete_total 1\n"));
  EXPECT_THAT(text, HasSubstr("etcd_debugging_mvcc_keys_total 1\n"));
  EXPECT_THAT(text, HasSubstr("etcd_debugging_mvcc_current_revision 5\n"));
  EXPECT_THAT(text, HasSubstr("etcd_debugging_mvcc_total_put_size_in_bytes 3\n"));
  EXPECT_THAT(text, HasSubstr("etcd_disk_backend_commit_duration_seconds_count 6\n"));
  EXPECT_THAT(text, HasSubstr("etcd_debugging_lease_ttl_total_sum 60\n"));
  EXPECT_THAT(text, HasSubstr("etcd_debugging_lease_renewed_total 6\n"));
  EXPECT_THAT(text, HasSubstr("etcd_debugging_server_lease_expired_total 7\n"));
  EXPECT_THAT(text, Not(HasSubstr("etcd_debugging_mvcc_db_compaction_last 0\n")));
  const std::string check = "{name=\"serializable_read\",";
  EXPECT_THAT(text, HasSubstr("etcd_server_healthcheck" + check + "type=\"livez\"} 1\n"));
  EXPECT_THAT(text, Not(HasSubstr("etcd_server_healthcheck" + check + "type=\"readyz\"}")));
  EXPECT_THAT(text, HasSubstr("etcd_server_healthchecks_total" + check +
                              "status=\"success\",type=\"livez\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("datum_commit_wait{reason=\"own_disk\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("datum_commit_wait{reason=\"no_leader\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("datum_memory_limit_bytes{use=\"answers\"} 9\n"));
  EXPECT_THAT(text, HasSubstr("datum_certificate_expiry_seconds 1800000000\n"));
}

TEST_F(ServerMetricsTest, ShowsLimits) {
  metrics_.Serve({.state = &state_, .machine = replica_.machine(), .refused_requests = [] {
                    return std::map<std::string, uint64_t>{{"few", 3}};
                  }});
  etcdserverpb::InternalRaftRequest request;
  request.mutable_limit_set()->mutable_limit()->set_name("few");
  request.mutable_limit_set()->mutable_limit()->set_keys_max(1);
  request.mutable_limit_set()->set_counted_at(1);
  replica_.ApplyNow(request.SerializeAsString());
  for (const char* key : {"a", "b"}) {
    request.Clear();
    request.mutable_put()->set_key(key);
    replica_.ApplyNow(request.SerializeAsString());
  }
  const std::string text = Get();
  EXPECT_THAT(text, HasSubstr("datum_limit_keys{limit=\"few\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("datum_limit_bytes{limit=\"few\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("datum_limit_refusals_total{limit=\"few\"} 4\n"));
}

std::string ReadDocs(const std::string& name) {
  std::ifstream file("docs/operations/" + name);
  EXPECT_TRUE(file.good()) << name;
  return std::string(std::istreambuf_iterator<char>(file), {});
}

// The names of metrics in a text, without the suffixes of histograms.
std::set<std::string> NamesIn(const std::string& text) {
  static const std::regex kName("\\b(etcd|datum|grpc_server|process|os_fd)_[a-z_]+");
  static const std::regex kSuffix("_(bucket|sum|count)$");
  std::set<std::string> names;
  for (std::sregex_iterator at(text.begin(), text.end(), kName), end; at != end; ++at) {
    names.insert(std::regex_replace(at->str(), kSuffix, ""));
  }
  return names;
}

TEST_F(ServerMetricsTest, AlertsAndDashboardsFindTheirMetrics) {
  std::set<std::string> known;
  for (const MetricsPage::Description& metric : DescribeAll()) {
    known.insert(metric.name);
  }
  // The metrics that etcd's alerts and dashboard use.
  constexpr char kOfEtcd[] =
      "etcd_server_has_leader etcd_server_leader_changes_seen_total grpc_server_handled_total "
      "grpc_server_started_total grpc_server_handling_seconds_bucket "
      "etcd_network_peer_round_trip_time_seconds_bucket etcd_network_peer_sent_failures_total "
      "etcd_server_proposals_failed_total etcd_server_proposals_pending "
      "etcd_server_proposals_committed_total etcd_server_proposals_applied_total "
      "etcd_disk_wal_fsync_duration_seconds_bucket "
      "etcd_disk_backend_commit_duration_seconds_bucket "
      "etcd_mvcc_db_total_size_in_bytes etcd_mvcc_db_total_size_in_use_in_bytes "
      "etcd_server_quota_backend_bytes etcd_network_client_grpc_received_bytes_total "
      "etcd_network_client_grpc_sent_bytes_total etcd_network_peer_received_bytes_total "
      "etcd_network_peer_sent_bytes_total process_resident_memory_bytes";
  for (const std::string& text :
       {ReadDocs("alerts.yaml"), ReadDocs("dashboard.json"), std::string(kOfEtcd)}) {
    const std::set<std::string> used = NamesIn(text);
    EXPECT_GT(used.size(), 10u);
    for (const std::string& name : used) EXPECT_TRUE(known.contains(name)) << name;
  }
}

TEST_F(ServerMetricsTest, DocsListExactlyTheseMetrics) {
  // Some methods declare metrics of their own.
  GuardedMember member;
  metrics_.calls().Measure(&member.registry);
  std::set<std::string> listed;
  const std::vector<std::string> lines = absl::StrSplit(ReadDocs("metrics.md"), '\n');
  for (const std::string& line : lines) {
    if (line.rfind("| `", 0) == 0) listed.insert(line);
  }
  std::set<std::string> rows;
  const std::vector<MetricsPage::Description> metrics = DescribeAll();
  for (const MetricsPage::Description& metric : metrics) {
    rows.insert(absl::StrCat("| `", metric.name, "` | ", metric.type, " | ", metric.help, " |"));
  }
  EXPECT_EQ(rows.size(), metrics.size()) << "two metrics have the same description";
  for (const std::string& row : rows) {
    EXPECT_TRUE(listed.contains(row)) << "docs/operations/metrics.md lacks the line\n" << row;
  }
  for (const std::string& row : listed) {
    EXPECT_TRUE(rows.contains(row)) << "/metrics lacks this line of docs/operations/metrics.md\n"
                                    << row;
  }
}

}  // namespace
}  // namespace server
