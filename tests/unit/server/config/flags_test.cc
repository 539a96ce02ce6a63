// SPDX-License-Identifier: Apache-2.0

#include "server/config/flags.h"

#include <algorithm>
#include <fstream>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

absl::StatusOr<CommandLine> Parse(const std::vector<std::string>& arguments,
                                  const std::map<std::string, std::string>& environment = {}) {
  return ParseCommandLine(arguments, environment);
}

std::string Why(const std::vector<std::string>& arguments) {
  return std::string(Parse(arguments).status().message());
}

TEST(FlagsTest, AcceptsAllFormsAndTheLastValueCounts) {
  const auto line = Parse({"--name=a", "--name", "b", "-max-txn-ops=7", "--election-timeout",
                           "2000", "--grpc-keepalive-timeout=3s"});
  ASSERT_TRUE(line.ok()) << line.status();
  EXPECT_EQ(line->config.name, "b");
  EXPECT_EQ(line->config.data_dir, "b.datum");
  EXPECT_EQ(line->config.max_txn_ops, 7u);
  EXPECT_EQ(line->config.election_timeout, std::chrono::seconds(2));
  EXPECT_EQ(line->config.grpc_keepalive_timeout, std::chrono::seconds(3));
}

TEST(FlagsTest, TheCommandLineOverridesTheEnvironment) {
  const auto line = Parse({"--name=a"}, {{"ETCD_NAME", "b"},
                                         {"ETCD_LISTEN_CLIENT_URLS", "http://127.0.0.1:7"},
                                         {"ETCD_UNSUPPORTED_ARCH", "arm"}});
  ASSERT_TRUE(line.ok()) << line.status();
  EXPECT_EQ(line->config.name, "a");
  EXPECT_EQ(line->config.advertise_client_urls, line->config.listen_client_urls);
  EXPECT_EQ(Parse({}, {{"ETCD_MAX_TXN_OPS", "x"}}).status().message(),
            "ETCD_MAX_TXN_OPS: 'x' is not a whole number");
}

TEST(FlagsTest, TheConsoleHasThreeModes) {
  EXPECT_EQ(Parse({})->config.console, "on");
  EXPECT_EQ(Parse({"--console=read"})->config.console, "read");
  EXPECT_EQ(Parse({}, {{"ETCD_CONSOLE", "off"}})->config.console, "off");
  EXPECT_EQ(Parse({"--console=false"})->config.console, "off") << "as tools for YAML write it";
  EXPECT_EQ(Why({"--console=write"}), "--console: it must be 'on', 'read' or 'off'");
}

TEST(FlagsTest, ErrorsNameTheFlag) {
  EXPECT_EQ(Why({"--data-dirr=x"}), "unknown flag --data-dirr; did you mean --data-dir?");
  EXPECT_EQ(Why({"--port=1"}), "unknown flag --port; did you mean --listen-client-urls?");
  EXPECT_EQ(Why({"-nmae", "x"}), "unknown flag --nmae; did you mean --name?");
  EXPECT_EQ(Why({"--nonsense"}), "unknown flag --nonsense");
  EXPECT_EQ(Why({"serve"}), "unexpected argument serve; the server takes only flags");
  EXPECT_EQ(Why({"--name"}), "--name needs a value");
  EXPECT_EQ(Why({"--election-timeout=soon"}), "--election-timeout: 'soon' is not a number of ms");
  EXPECT_EQ(Why({"--grpc-keepalive-min-time=5"}),
            "--grpc-keepalive-min-time: '5' is not a duration like 20s or 2h");
  EXPECT_EQ(Why({"--pre-vote=maybe"}), "--pre-vote: 'maybe' is not true or false");
  EXPECT_EQ(Why({"--max-request-bytes=0"}), "--max-request-bytes: it must be from 1 to 134217728");
}

TEST(FlagsTest, ReportsFlagsWithoutEffectOnce) {
  const auto line = Parse({"--snapshot-count", "5", "--snapshot-count=6", "--unsafe-no-fsync",
                           "--pre-vote=false", "--log-package-levels=a=b"},
                          {{"ETCD_MAX_WALS", "3"}});
  ASSERT_TRUE(line.ok()) << line.status();
  EXPECT_THAT(line->without_effect,
              ElementsAre("ETCD_MAX_WALS", "--snapshot-count", "--unsafe-no-fsync", "--pre-vote",
                          "--log-package-levels"));
}

TEST(FlagsTest, DoesNotReportFlagsThatChangeNothing) {
  const auto line =
      Parse({"--auto-tls=False", "--auth-token=simple", "--cert-file=", "--logger=zap",
             "--pre-vote=1", "--force-new-cluster=f", "--proxy=off", "--metrics=basic"});
  ASSERT_TRUE(line.ok()) << line.status();
  EXPECT_THAT(line->without_effect, IsEmpty());
}

TEST(FlagsTest, BooleansAreThoseOfGo) {
  for (const char* yes : {"1", "t", "T", "true", "TRUE", "True"}) {
    EXPECT_TRUE(Parse({std::string("--force-new-cluster=") + yes})->config.force_new_cluster)
        << yes;
  }
  for (const char* no : {"0", "f", "F", "false", "FALSE", "False"}) {
    EXPECT_FALSE(
        Parse({std::string("--strict-reconfig-check=") + no})->config.strict_reconfig_check)
        << no;
  }
  EXPECT_FALSE(Parse({"--enable-pprof=yes"}).ok());
  EXPECT_FALSE(Parse({"--enable-pprof", "false"}).ok())
      << "the value of a boolean must follow an equals sign";
  EXPECT_FALSE(Parse({"--replace-wiped-members=false"})->config.replace_wiped_members);
}

TEST(FlagsTest, TheElectionTimeoutFollowsTheHeartbeat) {
  const auto timeout = [](const std::vector<std::string>& arguments) {
    return Parse(arguments)->config.election_timeout;
  };
  using std::chrono::milliseconds;
  EXPECT_EQ(timeout({}), milliseconds(400));
  EXPECT_EQ(timeout({"--heartbeat-interval=100"}), milliseconds(800));
  EXPECT_EQ(timeout({"--heartbeat-interval=10"}), milliseconds(400));
  EXPECT_EQ(timeout({"--heartbeat-interval=10000"}), milliseconds(50000));
  EXPECT_EQ(timeout({"--heartbeat-interval=100", "--election-timeout=1000"}), milliseconds(1000));
  EXPECT_FALSE(Parse({"--heartbeat-interval=100", "--election-timeout=400"}).ok());
}

TEST(FlagsTest, DurationsMayHaveGosMicroseconds) {
  for (const char* duration : {"7us", "7\u00b5s", "7\u03bcs"}) {
    const auto line = Parse({absl::StrCat("--warning-unary-request-duration=", duration)});
    ASSERT_TRUE(line.ok()) << line.status();
    EXPECT_EQ(line->config.warning_unary_request_duration, std::chrono::microseconds(7));
  }
}

TEST(FlagsTest, OldNamesWork) {
  const auto line = Parse({"--experimental-watch-progress-notify-interval=5s"},
                          {{"ETCD_EXPERIMENTAL_WARNING_UNARY_REQUEST_DURATION", "2s"},
                           {"ETCD_WARNING_UNARY_REQUEST_DURATION", "3s"},
                           {"ETCD_LOG_OUTPUT", "stdout"},
                           {"ETCD_DEBUG", "true"}});
  ASSERT_TRUE(line.ok()) << line.status();
  EXPECT_EQ(line->config.watch_progress_notify_interval, std::chrono::seconds(5));
  EXPECT_EQ(line->config.warning_unary_request_duration, std::chrono::seconds(3));
  EXPECT_THAT(line->config.log.outputs, ElementsAre("stdout"));
  EXPECT_EQ(line->config.log.level, "debug");
}

TEST(FlagsTest, TlsFlagsApplyToClientsOrToMembers) {
  const auto line = Parse({"--cert-file=c", "--key-file=k", "--peer-cert-file=pc",
                           "--peer-key-file=pk", "--peer-cert-allowed-cn=a,b", "--peer-crl-file=r",
                           "--client-cert-allowed-hostname=h", "--tls-max-version=TLS1.3",
                           "--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,\n"
                           "  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305, ",
                           "--peer-skip-client-san-verification"});
  ASSERT_TRUE(line.ok()) << line.status();
  EXPECT_EQ(line->config.client_tls.cert_file, "c");
  EXPECT_EQ(line->config.client_tls.key_file, "k");
  EXPECT_THAT(line->config.client_tls.allowed_hostnames, ElementsAre("h"));
  EXPECT_EQ(line->config.peer_tls.cert_file, "pc");
  EXPECT_EQ(line->config.peer_tls.key_file, "pk");
  EXPECT_EQ(line->config.peer_tls.crl_file, "r");
  EXPECT_THAT(line->config.peer_tls.allowed_common_names, ElementsAre("a", "b"));
  EXPECT_TRUE(line->config.peer_tls.skip_client_san_verification);
  EXPECT_EQ(line->config.tls_limits.version_max, 0x0304);
  EXPECT_THAT(line->config.tls_limits.cipher_suites,
              ElementsAre("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
                          "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"));
  EXPECT_EQ(
      Why({"--tls-min-version=TLS1.1"}),
      "--tls-min-version: unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)");
}

class ConfigFileFlagTest : public testing::Test {
 protected:
  void SetUp() override { std::ofstream(path_) << "name: f\nheartbeat-interval: 100\n"; }
  const std::string path_ = testing::TempDir() + "/config.yml";
};

TEST_F(ConfigFileFlagTest, TheFileReplacesFlagsAndEnvironment) {
  const auto line = Parse({"--max-txn-ops=7", "--config-file", path_, "--name=a"},
                          {{"ETCD_DATA_DIR", "/x"}, {"ETCD_MAX_TXN_OPS", "not even a number"}});
  ASSERT_TRUE(line.ok()) << line.status();
  EXPECT_EQ(line->config.name, "f");
  EXPECT_EQ(line->config.data_dir, "f.datum");
  EXPECT_EQ(line->config.max_txn_ops, 128u);
  EXPECT_EQ(line->config.election_timeout, std::chrono::milliseconds(800));
  EXPECT_THAT(line->warnings,
              ElementsAre(testing::HasSubstr(
                  "settings=ETCD_DATA_DIR,ETCD_MAX_TXN_OPS,--max-txn-ops,--name ")));
  EXPECT_EQ(Parse({"--name=a"}, {{"ETCD_CONFIG_FILE", path_}})->config.name, "f");
}

TEST_F(ConfigFileFlagTest, ConfigNamesTheFileIfThatExists) {
  EXPECT_EQ(Parse({"--config=" + path_})->config.name, "f");
  EXPECT_EQ(Parse({"--config", path_})->config.name, "f");
  EXPECT_EQ(Parse({"--name=a", "--config=" + path_})->config.name, "a");
  EXPECT_EQ(Parse({"--config=" + path_}, {{"ETCD_NAME", "e"}})->config.name, "e");
  EXPECT_EQ(Parse({"--config=" + path_ + ".missing", "--name=a"})->config.name, "a");
  EXPECT_EQ(Parse({"--config", "--name=a"})->config.name, "a");
}

TEST_F(ConfigFileFlagTest, TheFlagsAreStillChecked) {
  EXPECT_EQ(Why({"--config-file=" + path_, "--nope"}), "unknown flag --nope; did you mean --name?");
  EXPECT_EQ(Why({"--config-file=" + path_, "--max-txn-ops=x"}),
            "--max-txn-ops: 'x' is not a whole number");
}

TEST_F(ConfigFileFlagTest, ErrorsNameTheFileAndTheKey) {
  std::ofstream(path_) << "max-txn-ops: -1\n";
  EXPECT_EQ(Why({"--config-file=" + path_}),
            path_ + ": line 1: max-txn-ops: '-1' is not a whole number");
  EXPECT_EQ(Why({"--config-file=/no/such"}),
            "--config-file: /no/such cannot be read: No such file or directory");
  EXPECT_EQ(Why({"--config-file=/"}), "--config-file: / cannot be read: Is a directory");
  EXPECT_EQ(Why({"--config-file=/dev/zero"}), "/dev/zero: it has more than 262144 bytes");
}

TEST(FlagsTest, HelpAndVersion) {
  EXPECT_EQ(Parse({"--version"})->action, CommandLine::Action::kVersion);
  EXPECT_EQ(Parse({"--help", "--nonsense"})->action, CommandLine::Action::kHelp);
  EXPECT_EQ(VersionText("abc").substr(0, 20), "etcd Version: 3.7.4\n");
  EXPECT_NE(HelpText().find("--heartbeat-interval <ms>  (default: 50)"), std::string::npos);
}

// The documentation says "* `--name`: The name of this member.". The text in --help must be the
// same, but its lines may have another length.
TEST(FlagsTest, TheDocumentationDescribesEachFlagLikeTheHelp) {
  const auto words_of = [](std::string text) {
    text.erase(
        std::remove_if(text.begin(), text.end(), [](char c) { return c == '`' || c == '\''; }),
        text.end());
    return absl::StrJoin(absl::StrSplit(text, absl::ByAnyChar(" \n"), absl::SkipEmpty()), " ");
  };
  const std::string help = words_of(HelpText());
  std::ifstream page("docs/operations/flags.md");
  int described = 0;
  for (std::string line; std::getline(page, line);) {
    if (!absl::StartsWith(line, "* `--")) continue;
    ++described;
    const std::string text = words_of(line.substr(line.find(": ") + 2));
    const size_t flag = help.find(words_of(line.substr(2, line.find(": ") - 2)) + " <");
    ASSERT_NE(flag, std::string::npos) << line;
    EXPECT_EQ(help.substr(help.find(") ", flag) + 2, text.size()), text);
  }
  EXPECT_GT(described, 20);
}

}  // namespace
}  // namespace server
