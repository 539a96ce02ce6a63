// SPDX-License-Identifier: Apache-2.0

#include "server/config/config_file.h"

#include <map>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/flags.h"

namespace server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;

// Returns the settings of the file. If a key occurs twice, the last value counts.
std::map<std::string, std::string> Read(const std::string& text) {
  std::map<std::string, std::string> settings;
  const absl::StatusOr<ConfigFile> file = ReadConfigFile(text);
  EXPECT_TRUE(file.ok()) << file.status();
  if (!file.ok()) return settings;
  for (const Setting& setting : file->settings) settings[setting.flag->name] = setting.value;
  return settings;
}

std::string Why(const std::string& text) {
  return std::string(ParseConfigFile(text).status().message());
}

std::vector<std::string> Warnings(const std::string& text) {
  return ParseConfigFile(text).value().warnings;
}

TEST(ConfigFileTest, KeysAreFlagNames) {
  EXPECT_THAT(Read("name: a\nheartbeat-interval: 100\nstrict-reconfig-check: false\n"),
              ElementsAre(Pair("heartbeat-interval", "100"), Pair("name", "a"),
                          Pair("strict-reconfig-check", "false")));
  EXPECT_THAT(Read(R"({"name": "a", "max-txn-ops": 7})"),
              ElementsAre(Pair("max-txn-ops", "7"), Pair("name", "a")));
  EXPECT_THAT(Read("Snapshot-Count: 5\n"), ElementsAre(Pair("snapshot-count", "5")));
  EXPECT_THAT(Read("name: a\nname: b\n"), ElementsAre(Pair("name", "b")));
}

TEST(ConfigFileTest, UnknownKeysAndEmptyValuesAreIgnored) {
  EXPECT_THAT(Read("snapshot_count: 5\nnonsense: {a: b}\ncert-file: x\n"), IsEmpty());
  EXPECT_THAT(Read("name:\ndata-dir: ''\nwal-dir: ~\nclient-transport-security:\n"), IsEmpty());
  EXPECT_THAT(Read(""), IsEmpty());
  EXPECT_THAT(Read("# nothing\n"), IsEmpty());
}

TEST(ConfigFileTest, TlsHasSections) {
  EXPECT_THAT(
      Read("client-transport-security:\n"
           "  cert-file: c\n"
           "  client-cert-auth: true\n"
           "  allowed-cn: [a, b]\n"
           "peer-transport-security:\n"
           "  cert-file: p\n"
           "  skip-client-san-verification: true\n"
           "ClientTLSInfo: {CRLFile: r}\n"
           "socket-options: {reuse-port: true}\n"),
      ElementsAre(Pair("cert-file", "c"), Pair("client-cert-allowed-cn", "a,b"),
                  Pair("client-cert-auth", "true"), Pair("client-crl-file", "r"),
                  Pair("peer-cert-file", "p"), Pair("peer-skip-client-san-verification", "true"),
                  Pair("socket-reuse-port", "true")));
  EXPECT_EQ(Why("peer-transport-security: x\n"),
            "line 1: peer-transport-security: it is not a section of keys with values");
}

TEST(ConfigFileTest, ListsAndTextsWithCommas) {
  EXPECT_THAT(Read("log-outputs: [stderr, a.log]\nlisten-client-urls: http://a:1,http://b:2\n"),
              ElementsAre(Pair("listen-client-urls", "http://a:1,http://b:2"),
                          Pair("log-outputs", "stderr,a.log")));
}

TEST(ConfigFileTest, DurationsAreNanoseconds) {
  EXPECT_THAT(Read("grpc-keepalive-timeout: 3000000000\n"),
              ElementsAre(Pair("grpc-keepalive-timeout", "3000000000ns")));
  EXPECT_THAT(
      Read("grpc-keepalive-timeout: 3e+09\nscrub-pause: 10m\n"),
      ElementsAre(Pair("grpc-keepalive-timeout", "3000000000ns"), Pair("scrub-pause", "10m")));
  EXPECT_THAT(Warnings("grpc-keepalive-timeout: 20"), ElementsAre(HasSubstr("write 20s")));
}

// The words y, no and on are booleans in YAML 1.1.
TEST(ConfigFileTest, TheFlagDecidesHowAValueIsRead) {
  EXPECT_THAT(Read("pre-vote: no\nenable-pprof: 'On'\n"),
              ElementsAre(Pair("enable-pprof", "true"), Pair("pre-vote", "false")));
  EXPECT_THAT(
      Read("name: y\nauto-compaction-retention: 1\nproxy: off\n"),
      ElementsAre(Pair("auto-compaction-retention", "1"), Pair("name", "y"), Pair("proxy", "off")));
  EXPECT_EQ(Why("max-txn-ops: '77'\nsnapshot-count: 10_000\n"), "");
  EXPECT_EQ(Why("name: a\npre-vote: maybe\n"), "line 2: pre-vote: 'maybe' is not true or false");
  EXPECT_NE(Why("name: [a, b]\n"), "");
  EXPECT_NE(Why("name: {a\n"), "");
  EXPECT_NE(Why("- a\n"), "");
}

TEST(ConfigFileTest, AnItemOfAListMayHaveCommas) {
  const auto line = ParseConfigFile("peer-transport-security: {allowed-cn: ['Doe, Jane', b]}");
  EXPECT_THAT(line.value().config.peer_tls.allowed_common_names, ElementsAre("Doe, Jane", "b"));
}

TEST(ConfigFileTest, ReadsBlocksAndAllLineEnds) {
  for (const std::string end : {"\n", "\r\n", "\r"}) {
    std::string text = "\xef\xbb\xbf";
    for (const char* line :
         {"# a comment", "listen-client-urls: >-", "  http://a:1,", "  http://b:2",
          "initial-cluster: |", "  a=http://a:3", "  b=http://b:3", "name: a"}) {
      text += line + end;
    }
    const Config config = ParseConfigFile(text).value().config;
    EXPECT_THAT(config.listen_client_urls, ElementsAre("http://a:1", "http://b:2"));
    EXPECT_EQ(config.initial_cluster, "a=http://a:3,b=http://b:3");
    EXPECT_EQ(config.name, "a");
  }
}

TEST(ConfigFileTest, MergeKeysBringSettingsIn) {
  const std::string text =
      "x-parts:\n"
      "  trust: &trust {client-cert-auth: true, trusted-ca-file: ca}\n"
      "  files: &files {<<: *trust, cert-file: merged, key-file: k}\n"
      "client-transport-security:\n"
      "  <<: [*files, {key-file: later}]\n"
      "  cert-file: own\n"
      "<<: {name: top}\n";
  EXPECT_THAT(Read(text), ElementsAre(Pair("cert-file", "own"), Pair("client-cert-auth", "true"),
                                      Pair("key-file", "k"), Pair("name", "top"),
                                      Pair("trusted-ca-file", "ca")));
  EXPECT_THAT(Warnings(text), IsEmpty());
  EXPECT_THAT(Why("<<: name"), HasSubstr("line 1: <<: it takes a map"));
  EXPECT_THAT(Read("'<<': {name: a}"), IsEmpty());
}

TEST(ConfigFileTest, AKeyAboveAMergeKeyCountsWithAWarning) {
  const std::string text = "name: own\n<<: {name: merged}\n";
  EXPECT_THAT(Read(text), ElementsAre(Pair("name", "own")));
  EXPECT_THAT(Warnings(text), ElementsAre(HasSubstr("unlike in etcd")));
}

TEST(ConfigFileTest, EachKeyThatDoesNotCountGetsAWarning) {
  for (const auto& [text, warning] : std::map<std::string, std::string>{
           {"\ndata_dir: a", R"(key="data_dir" line=2 help="did you mean data-dir?")"},
           {"client-cert-auth: true", "mean client-transport-security.client-cert-auth or peer-"},
           {"peer-cert-file: a", "mean peer-transport-security.cert-file?"},
           {"client-transport-securty: {auto-tls: true}", "mean client-transport-security?"},
           {"peer-transport-security: {certfile: a}", "mean peer-transport-security.cert-file?"},
           {"peer-transport-security: {name: a}", "mean name?"},
           {"client-transport-security: {crl-file: a}", "mean clienttlsinfo.crlfile"},
           {"etcd: {name: a}", "unknown key ignored key=\"etcd\""},
           {"x-unused: &a {name: a}", "unknown key ignored"},
           {"# nothing", "file is empty"},
           {"config-file: a", "unknown key ignored"},
           {"name: a\nName: b", "line 2: name overrides it"},
           {"name: a\n---\nname: b", "only its first YAML document"}}) {
    EXPECT_THAT(Warnings(text), ElementsAre(HasSubstr(warning))) << text;
  }
}

TEST(ConfigFileTest, DiscoveryHasEtcdsSections) {
  EXPECT_THAT(Read("discovery-config:\n"
                   "  token: t\n"
                   "  client: {endpoints: ['h:1'], auth: {username: u}, secure: {cacert: c}}\n"),
              ElementsAre(Pair("discovery-cacert", "c"), Pair("discovery-endpoints", "h:1"),
                          Pair("discovery-token", "t"), Pair("discovery-user", "u")));
}

}  // namespace
}  // namespace server
