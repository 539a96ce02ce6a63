// SPDX-License-Identifier: Apache-2.0
//
// Values as templates and people write them, and the warnings about those that do not count.

#include "server/config/settings.h"
#include "absl/strings/match.h"

#include <filesystem>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/flag.h"

namespace server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

CommandLine Parse(const std::vector<std::string>& arguments, const Environment& variables = {}) {
  const auto line = ParseCommandLine(arguments, variables);
  EXPECT_TRUE(line.ok()) << line.status();
  return line.value_or(CommandLine());
}

TEST(SettingsTest, ListsMayHaveSpacesLineEndsAndRepeats) {
  const CommandLine line = Parse(
      {"--listen-client-urls=http://a:1, http://b:2,\nhttp://A:1/,,http://a:1\nhttp://c:3,",
       "--name=a", "--initial-advertise-peer-urls=http://a:2 ", "--log-outputs=stderr, stderr",
       "--initial-cluster=a = http://a:2, b=http://b:2,a=http://a:2,\n"});
  EXPECT_THAT(line.config.listen_client_urls,
              ElementsAre("http://a:1", "http://b:2", "http://c:3"));
  EXPECT_THAT(line.config.log.outputs, ElementsAre("stderr"));
  Config plain = line.config;
  plain.initial_cluster = "a=http://a:2,b=http://b:2";
  EXPECT_EQ(ComputeInitialCluster(line.config).value().cluster_id,
            ComputeInitialCluster(plain).value().cluster_id);
  EXPECT_THAT(line.warnings, IsEmpty());
}

TEST(SettingsTest, CommasAloneNeitherAllowEverybodyNorFormACluster) {
  EXPECT_FALSE(ParseCommandLine({"--peer-cert-allowed-cn=, "}, {}).ok());
  EXPECT_FALSE(ParseConfigFile("peer-transport-security: {allowed-cn: ['', '']}").ok());
  EXPECT_FALSE(ComputeInitialCluster(Parse({"--initial-cluster=,"}).config).ok());
}

TEST(SettingsTest, VariablesMayComeFromAFileWithWindowsLineEnds) {
  const CommandLine line = Parse({}, {{"ETCD_NAME", "a\r"},
                                      {"ETCD_DATA_DIR", "/no/such\r"},
                                      {"ETCD_INITIAL_CLUSTER_STATE", "existing\r"},
                                      {"ETCD_STRICT_RECONFIG_CHECK", "false\r"},
                                      {"ETCD_UNREAD_TIMEOUT", "2s\r"},
                                      {"ETCD_MAX_TXN_OPS", "\r"}});
  EXPECT_EQ(line.config.name, "a");
  EXPECT_EQ(line.config.data_dir, "/no/such");
  EXPECT_EQ(line.config.initial_cluster_state, "existing");
  EXPECT_FALSE(line.config.strict_reconfig_check);
  EXPECT_EQ(line.config.unread_timeout, seconds(2));
}

// Otherwise an upgraded member would not find its data, or compute another cluster id.
TEST(SettingsTest, AnExistingPathAndATokenKeepTheirLineEnds) {
  const std::string path = testing::TempDir() + "/data\r";
  std::filesystem::create_directory(path);
  const CommandLine line = Parse({"--data-dir=" + path, "--initial-cluster-token=t\n"});
  EXPECT_EQ(line.config.data_dir, path);
  EXPECT_EQ(line.config.initial_cluster_token, "t\n");
  EXPECT_THAT(line.warnings,
              ElementsAre(HasSubstr("--data-dir"), HasSubstr("--initial-cluster-token")));
}

TEST(SettingsTest, NumbersHaveSeveralSpellings) {
  for (const std::string text :
       {"8589934592", "8.589934592e+09", "8_589_934_592", "0x200000000", "+8589934592",
        "8589934592.0", "08589934592", "8GiB", "8Gi", "8192 MiB", "8.589934592GB"}) {
    EXPECT_EQ(Parse({"--quota-backend-bytes=" + text}).config.quota_backend_bytes, 8589934592u);
    EXPECT_EQ(ParseConfigFile("log-reserve-bytes: " + text).value().config.log_reserve_bytes,
              8589934592u);
  }
  for (const std::string text :
       {"1.5", "8G", "GiB", "1,000", "inf", "nan", "_", "--1", "0x", "-1"}) {
    EXPECT_FALSE(ParseCommandLine({"--log-reserve-bytes=" + text}, {}).ok()) << text;
  }
}

TEST(SettingsTest, EachSizeAndDurationTakesUnits) {
  for (const Flag& flag : AllFlags()) {
    const bool is_time =
        flag.takes.starts_with("duration") || flag.takes == "seconds" || flag.takes == "ms";
    if (!is_time && flag.takes != "bytes") continue;
    const auto line = ParseCommandLine({"--" + flag.name + (is_time ? "=7d" : "=1GiB")}, {});
    // Some flags have a lower maximum.
    const bool is_too_high = absl::StrContains(line.status().message(), "it must be");
    EXPECT_TRUE(line.ok() || is_too_high) << flag.name << ": " << line.status();
  }
  EXPECT_TRUE(ParseCommandLine({"--election-timeout=2s", "--heartbeat-interval=0.1s"}, {}).ok());
  EXPECT_EQ(Parse({"--archive-window=1w2d"}).config.archive.window, std::chrono::hours(216));
}

TEST(SettingsTest, ANegativeQuotaIsNoLimit) {
  EXPECT_GT(Parse({"--quota-backend-bytes=-1"}).config.quota_backend_bytes, uint64_t{1} << 50);
}

TEST(SettingsTest, OneKeepaliveFlagOfZeroResetsBoth) {
  const CommandLine line = Parse({"--grpc-keepalive-interval=5s", "--grpc-keepalive-timeout=0"});
  EXPECT_EQ(line.config.grpc_keepalive_interval, std::chrono::hours(2));
  EXPECT_EQ(line.config.grpc_keepalive_timeout, seconds(20));
  EXPECT_THAT(line.warnings, ElementsAre(HasSubstr("flag=--grpc-keepalive-interval in_use=2h")));
}

TEST(SettingsTest, OtherLimitsFollowLargeRequests) {
  const std::string large = "--max-request-bytes=104857600";
  EXPECT_EQ(Parse({"--max-request-bytes=33554432"}).config.election_timeout, milliseconds(400));
  EXPECT_EQ(Parse({large}).config.election_timeout, seconds(2));
  EXPECT_THAT(Parse({large}).warnings, IsEmpty());
  EXPECT_THAT(Parse({large, "--election-timeout=1000"}).warnings,
              ElementsAre(HasSubstr("--election-timeout=2000")));
  const CommandLine tight = Parse({large, "--rpc-memory-bytes=67108864"});
  EXPECT_EQ(tight.config.max_request_bytes, 33554432u);
  EXPECT_THAT(tight.warnings, ElementsAre(HasSubstr("half of --rpc-memory-bytes")));
}

TEST(SettingsTest, EachFlagThatDoesNotCountGetsAWarning) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases = {
      {{"--name=a", "--name=b"}, "the last value counts"},
      {{"--metrics=full"}, "flag=--metrics"},
      {{"--bcrypt-cost=40"}, "flag=--bcrypt-cost in_use=10"},
      {{"--watch-progress-notify-interval=1ms"}, "in_use=100ms"},
      {{"--grpc-keepalive-interval=1ms"}, "in_use=1s"},
      {{"--max-request-bytes=1073741824"}, "in_use=134217728"},
      {{"--max-txn-ops=0"}, "will be refused"},
      {{"--audit-log-methods=Put"}, "--audit-log is missing"},
      {{"--audit-log=a", R"(--audit-log-rotation-config-json={"MaxAge":1,"size":1})"}, "\"size\""},
      {{"--log-rotation-config-json={}"}, "--enable-log-rotation is missing"},
      {{"--discovery-token=t"}, "--discovery-endpoints is missing"},
      {{"--discovery-endpoints=h:1", "--initial-cluster=a=http://h:2"}, "names the members"},
      {{"--auth-token=jwt,ttl=1m", "--auth-token-ttl=5"}, "flag=--auth-token-ttl"},
      {{"--auto-compaction-mode=revision", "--auto-compaction-retention=1h"}, "Nothing is compact"},
  };
  for (const auto& [arguments, warning] : cases) {
    EXPECT_THAT(Parse(arguments).warnings, ElementsAre(HasSubstr(warning)));
  }
  EXPECT_THAT(Parse({"--name=a", "--name=a"}).warnings, IsEmpty());
}

TEST(SettingsTest, EachVariableThatDoesNotCountGetsAWarning) {
  EXPECT_THAT(Parse({"--name=a"}, {{"ETCD_NAME", "b"}}).warnings,
              ElementsAre(R"(setting ignored setting="ETCD_NAME" cause="--name overrides it")"));
  for (const char* variable : {"ETCD_DATADIR", "etcd_data_dir", "DATUM_DATA_DIR"}) {
    EXPECT_THAT(Parse({}, {{variable, "a"}}).warnings,
                ElementsAre(HasSubstr("did you mean ETCD_DATA_DIR?")));
  }
  EXPECT_THAT(Parse({}, {{"ETCDCTL_API", "3"}, {"DATUM_SERVER", "a"}, {"ETCD_X", ""}}).warnings,
              IsEmpty());
}

}  // namespace
}  // namespace server
