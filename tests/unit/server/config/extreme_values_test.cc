// SPDX-License-Identifier: Apache-2.0
//
// Gives each flag its zero, empty and large value, on the command line, in a variable and in a
// file. docs/operations/flags.md lists where the results differ from those of etcd 3.7.4.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/config_keys.h"
#include "server/config/flag.h"
#include "server/config/flags.h"

namespace server {
namespace {

// Results that are not a value.
constexpr char kRefused[] = "(refused)";
constexpr char kDefault[] = "(default)";
constexpr char kAsGiven[] = "(as given)";

constexpr char kLargestNumber[] = "1152921504606846976";
constexpr char kTenYears[] = "87600h";

struct Row {
  std::function<std::string(const Config&)> in_use;
  std::string zero;
  // On the command line. An empty variable or key is always the default.
  std::string empty;
  std::string large;
  // Flags without which this one is refused or ignored.
  std::map<std::string, std::string> needs;
};

std::string Shown(const std::string& text) { return text; }
std::string Shown(const std::vector<std::string>& texts) { return absl::StrJoin(texts, ","); }
std::string Shown(bool value) { return value ? "true" : "false"; }
std::string Shown(int number) { return absl::StrCat(number); }
std::string Shown(uint64_t number) { return absl::StrCat(number); }
std::string Shown(base::Duration time) { return absl::FormatDuration(absl::FromChrono(time)); }
std::string Shown(const LogRotation& rotation) { return Shown(rotation.size_max_mib); }

#define FIELD(name) [](const Config& config) { return Shown(config.name); }

using InUse = std::function<std::string(const Config&)>;
Row Text(const InUse& field) { return {field, "0", "", kAsGiven}; }
Row Urls(const InUse& field) { return {field, kRefused, kDefault, kRefused}; }
Row Switch(const InUse& field) { return {field, "false", kRefused, kRefused}; }
Row Number(const InUse& field, const char* zero, const char* large = kLargestNumber) {
  return {field, zero, kRefused, large};
}
Row Time(const InUse& field, const char* zero, const char* large = kTenYears) {
  return {field, zero, kRefused, large};
}

void AddMemberRows(std::map<std::string, Row>* rows) {
  rows->insert({
      {"name", {FIELD(name), "0", kRefused, kAsGiven}},
      {"config-file", {FIELD(name), kRefused, kDefault, kRefused}},
      {"data-dir", {FIELD(data_dir), "0", kDefault, kAsGiven}},
      {"takeover", {FIELD(takeover), "off", kRefused, kRefused}},
      {"wal-dir", Text(FIELD(wal_dir))},
      {"listen-client-urls", Urls(FIELD(listen_client_urls))},
      {"advertise-client-urls", Urls(FIELD(advertise_client_urls))},
      {"listen-peer-urls", Urls(FIELD(listen_peer_urls))},
      {"heartbeat-interval", Time(FIELD(heartbeat_interval), kRefused, kRefused)},
      {"election-timeout", Time(FIELD(election_timeout), kRefused, kRefused)},
      {"initial-advertise-peer-urls", Urls(FIELD(initial_advertise_peer_urls))},
      {"initial-cluster", Text(FIELD(initial_cluster))},
      {"initial-cluster-token", Text(FIELD(initial_cluster_token))},
      {"initial-cluster-state", {FIELD(initial_cluster_state), kRefused, kRefused, kRefused}},
      {"strict-reconfig-check", Switch(FIELD(strict_reconfig_check))},
      {"replace-wiped-members", Switch(FIELD(replace_wiped_members))},
      {"wait-for-all-members", Switch(FIELD(wait_for_all_members))},
      {"auto-members", {FIELD(auto_members), kRefused, kDefault, kRefused}},
      {"join-as-learner", Switch(FIELD(join_as_learner))},
      {"remove-unlisted-members", Switch(FIELD(remove_unlisted_members))},
      {"max-learners", Number(FIELD(max_learners), "1")},
      {"public-member-list", Switch(FIELD(public_member_list))},
      {"learner-serves", Switch(FIELD(learner_serves))},
      {"avoid-leadership", Switch(FIELD(avoid_leadership))},
      {"dry-run", Switch(FIELD(dry_run))},
      {"force-new-cluster", Switch(FIELD(force_new_cluster))},
      {"discovery-endpoints", Text(FIELD(discovery.endpoints))},
      {"discovery-token", Text(FIELD(discovery.token))},
      {"discovery-user", Text(FIELD(discovery.user))},
      {"discovery-password", Text(FIELD(discovery.password))},
      {"discovery-cacert", Text(FIELD(discovery.cacert))},
      {"discovery-cert", Text(FIELD(discovery.cert))},
      {"discovery-key", Text(FIELD(discovery.key))},
      {"discovery-insecure-transport", Switch(FIELD(discovery.insecure_transport))},
      {"discovery-insecure-skip-tls-verify", Switch(FIELD(discovery.skip_verify))},
      {"discovery-request-timeout", Time(FIELD(discovery.request_timeout), kDefault)},
      {"listen-client-http-urls", Urls(FIELD(listen_client_http_urls))},
      {"listen-metrics-urls", Urls(FIELD(listen_metrics_urls))},
      {"nacos-listen-urls", Urls(FIELD(nacos_listen_urls))},
      {"nacos-probe-networks", {FIELD(nacos_probe_networks), kRefused, kDefault, kRefused}},
      {"metrics", {FIELD(metrics), kDefault, kDefault, kDefault}},
      {"enable-grpc-gateway", Switch(FIELD(enable_grpc_gateway))},
      {"console", {FIELD(console), "off", kRefused, kRefused}},
      {"console-label", {FIELD(console_label), "0", "", kRefused}},
      {"console-color", {FIELD(console_color), kRefused, kRefused, kRefused}},
      {"cors", {FIELD(cors), kRefused, "", kRefused}},
      {"host-whitelist", Text(FIELD(host_whitelist))},
      {"warning-unary-request-duration", Time(FIELD(warning_unary_request_duration), kDefault)},
      {"log-level", {FIELD(log.level), kRefused, kDefault, kRefused}},
      {"debug", {FIELD(log.level), kDefault, kRefused, kRefused}},
      {"log-format", {FIELD(log.format), kRefused, kDefault, kRefused}},
      {"log-outputs", {FIELD(log.outputs), "0", kDefault, kAsGiven}},
      {"enable-log-rotation", Switch(FIELD(log.rotate))},
      {"log-rotation-config-json", {FIELD(log.rotation), kRefused, kDefault, kRefused}},
  });
}

void AddSecurityRows(std::map<std::string, Row>* rows) {
  for (const std::string side : {"client", "peer"}) {
    const std::string prefix = side == "peer" ? "peer-" : "";
    const auto field = [&](auto member) -> InUse {
      return [member, side](const Config& config) {
        return side == "peer" ? Shown(config.peer_tls.*member) : Shown(config.client_tls.*member);
      };
    };
    // A certificate needs its key.
    const auto with = [&](auto member, const std::string& other) {
      Row row = Text(field(member));
      row.needs[prefix + other] = "file";
      return row;
    };
    rows->insert({
        {prefix + "cert-file", with(&TlsSettings::cert_file, "key-file")},
        {prefix + "key-file", with(&TlsSettings::key_file, "cert-file")},
        {prefix + "client-cert-file", with(&TlsSettings::client_cert_file, "client-key-file")},
        {prefix + "client-key-file", with(&TlsSettings::client_key_file, "client-cert-file")},
        {prefix + "trusted-ca-file", Text(field(&TlsSettings::trusted_ca_file))},
        {prefix + "client-cert-auth", Switch(field(&TlsSettings::client_cert_auth))},
        {prefix + "auto-tls", Switch(field(&TlsSettings::auto_tls))},
        {side + "-crl-file", Text(field(&TlsSettings::crl_file))},
        {side + "-cert-allowed-cn", Text(field(&TlsSettings::allowed_common_names))},
        {side + "-cert-allowed-hostname", Text(field(&TlsSettings::allowed_hostnames))},
    });
  }
  rows->insert({
      {"peer-skip-client-san-verification", Switch(FIELD(peer_tls.skip_client_san_verification))},
      {"cipher-suites", {FIELD(tls_limits.cipher_suites), kRefused, kDefault, kRefused}},
      {"tls-min-version", {FIELD(tls_limits.version_min), kRefused, kDefault, kRefused}},
      {"tls-max-version", {FIELD(tls_limits.version_max), kRefused, kDefault, kRefused}},
      {"self-signed-cert-validity", Number(FIELD(tls_limits.self_signed_years), kDefault, "1000")},
      {"auth-token", Text(FIELD(auth_token))},
      {"auth-token-ttl", Number(FIELD(auth_token_ttl_s), kDefault, "315360000")},
      {"bcrypt-cost", Number(FIELD(bcrypt_cost), kDefault, kDefault)},
      {"min-password-length", Number(FIELD(min_password_length), "0", kRefused)},
      {"oidc-config-file", Text(FIELD(oidc_config_file))},
      {"root-password-file", Text(FIELD(root_password_file))},
      {"audit-log", Text(FIELD(audit_log))},
      {"audit-log-methods", Text(FIELD(audit_log_methods))},
      {"audit-log-prefixes", Text(FIELD(audit_log_prefixes))},
      {"audit-log-rotation-config-json", {FIELD(audit_log_rotation), kRefused, kDefault, kRefused}},
  });
}

void AddLimitRows(std::map<std::string, Row>* rows) {
  rows->insert({
      {"quota-backend-bytes", Number(FIELD(quota_backend_bytes), kDefault)},
      {"auto-compaction-mode", {FIELD(auto_compaction_mode), kRefused, kDefault, kRefused}},
      {"auto-compaction-retention", {FIELD(auto_compaction_retention), "0", kDefault, "0"}},
      {"max-request-bytes", Number(FIELD(max_request_bytes), kRefused, "134217728")},
      {"max-txn-ops", Number(FIELD(max_txn_ops), "0", "1000000")},
      {"max-concurrent-streams", Number(FIELD(max_concurrent_streams), kDefault)},
      {"grpc-keepalive-min-time", Time(FIELD(grpc_keepalive_min_time), "0")},
      {"grpc-keepalive-interval", Time(FIELD(grpc_keepalive_interval), kDefault)},
      {"grpc-keepalive-timeout", Time(FIELD(grpc_keepalive_timeout), kDefault, "576h")},
      {"watch-progress-notify-interval", Time(FIELD(watch_progress_notify_interval), kDefault)},
      {"backup-dir", Text(FIELD(backup.directory))},
      {"backup-interval", Time(FIELD(backup.interval), kRefused)},
      {"backup-keep", Number(FIELD(backup.keep), kRefused)},
      {"backup-recipients-file", Text(FIELD(backup.recipients_file))},
      {"archive-url", Text(FIELD(archive.url))},
      {"archive-interval", Time(FIELD(archive.interval), kRefused, kRefused)},
      {"archive-backup-interval", Time(FIELD(archive.backup_interval), kRefused)},
      {"archive-window", Time(FIELD(archive.window), kRefused)},
      {"archive-verify-interval", Time(FIELD(archive.verify_interval), "0")},
      {"archive-verify-bytes-per-second", Number(FIELD(archive.verify_bytes_per_second), "0")},
      {"archive-backlog-bytes", Number(FIELD(archive.backlog_bytes), "0")},
      {"archive-instance-credentials", Switch(FIELD(archive.instance_credentials))},
      {"standby-of", Text(FIELD(archive.standby_of))},
      {"standby-identity-file", Text(FIELD(archive.identity_file))},
      {"restore-id", {FIELD(restore.id), kRefused, "", kRefused}},
      {"restore-from", {FIELD(restore.from), kRefused, "", kRefused}},
      {"restore-to", {FIELD(restore.to), kRefused, "", kRefused}},
      {"restore-identity-file", Text(FIELD(restore.identity_file))},
      {"restore-bump-revision", Number(FIELD(restore.bump_revision), "0")},
      {"max-watchers", Number(FIELD(max_watchers), kRefused)},
      {"watch-stream-bytes", Number(FIELD(watch_stream_bytes), kRefused)},
      {"watch-memory-bytes", Number(FIELD(watch_memory_bytes), "0")},
      {"answer-memory-bytes", Number(FIELD(answer_memory_bytes), kRefused)},
      {"unread-timeout", Time(FIELD(unread_timeout), kRefused)},
      {"log-reserve-bytes", Number(FIELD(log_reserve_bytes), "0")},
      {"snapshot-catchup-entries", Number(FIELD(snapshot_catchup_entries), "0")},
      {"snapshot-rate-bytes", Number(FIELD(snapshot_rate_bytes), "0")},
      {"scrub-rate-bytes", Number(FIELD(scrub_rate_bytes), "0")},
      {"scrub-pause", Time(FIELD(scrub_pause), "0")},
      {"min-free-bytes", Number(FIELD(min_free_bytes), "0")},
      {"datum-cache-bytes", Number(FIELD(datum_cache_bytes), "0")},
      {"value-cache-bytes", Number(FIELD(value_cache_bytes), "0")},
      {"memory-bytes", Number(FIELD(memory_bytes), kDefault)},
      {"client-threads", Number(FIELD(client_threads), kDefault, "64")},
      {"read-threads", Number(FIELD(read_threads), kDefault, "64")},
      {"rocksdb-threads", Number(FIELD(rocksdb_threads), kDefault, "64")},
      {"block-cache-bytes", Number(FIELD(block_cache_bytes), "0")},
      {"write-buffer-bytes", Number(FIELD(write_buffer_bytes), "0")},
      {"rpc-memory-bytes", Number(FIELD(rpc_memory_bytes), kRefused)},
  });
}

// These are only checked, so their kind decides.
void AddRowsWithoutEffect(std::map<std::string, Row>* rows) {
  for (const Flag& flag : FlagsWithoutEffect()) {
    const FlagKind kind = flag.value.kind;
    Config unused;
    const bool takes_all = flag.value.set("anything", &unused).ok();
    (*rows)[flag.name] = {FIELD(name), kDefault, takes_all ? kDefault : kRefused,
                          takes_all || kind != FlagKind::kBool ? kDefault : kRefused};
  }
}

std::map<std::string, Row> AllRows() {
  std::map<std::string, Row> rows;
  AddMemberRows(&rows);
  AddSecurityRows(&rows);
  AddLimitRows(&rows);
  AddRowsWithoutEffect(&rows);
  return rows;
}

std::string LargeValueOf(const Flag& flag) {
  // The largest duration of Go.
  if (flag.value.kind == FlagKind::kDuration) return "2562047h47m16.854775807s";
  const bool is_text = flag.value.kind == FlagKind::kText || flag.value.kind == FlagKind::kTexts;
  return is_text && flag.name != "auto-compaction-retention" ? std::string(10'000, 'x')
                                                             : "18446744073709551615";
}

enum class Source { kFlag, kVariable, kFile };

absl::StatusOr<CommandLine> Parse(Source source, const std::map<std::string, std::string>& values) {
  std::vector<std::string> arguments;
  Environment environment;
  std::string file;
  for (const auto& [name, value] : values) {
    arguments.push_back(absl::StrCat("--", name, "=", value));
    environment["ETCD_" + absl::AsciiStrToUpper(absl::StrReplaceAll(name, {{"-", "_"}}))] = value;
    std::string indent;
    for (const absl::string_view key : absl::StrSplit(KeyOfFlag(*FindFlag(name)), '.')) {
      absl::StrAppend(&file, "\n", indent, key, ": ");
      indent += "  ";
    }
    file += value;
  }
  if (source == Source::kFile) return ParseConfigFile(file);
  return source == Source::kFlag ? ParseCommandLine(arguments, {})
                                 : ParseCommandLine({}, environment);
}

void Check(const Flag& flag, const Row& row, Source source, const std::string& value,
           const std::string& wanted) {
  SCOPED_TRACE(absl::StrCat(flag.name, "=", value.substr(0, 30), " from source ", source));
  std::map<std::string, std::string> values = {{flag.name, value}};
  if (!value.empty()) values.insert(row.needs.begin(), row.needs.end());
  const absl::StatusOr<CommandLine> line = Parse(source, values);
  if (wanted == kRefused) {
    // The error names the flag, as a flag, a variable or a key.
    const std::string error =
        absl::StrReplaceAll(absl::AsciiStrToLower(line.status().message()), {{"_", "-"}});
    const std::string key = KeyOfFlag(flag);
    EXPECT_THAT(error, testing::AnyOf(testing::HasSubstr(flag.name),
                                      testing::HasSubstr(key.empty() ? flag.name : key)));
    return;
  }
  ASSERT_TRUE(line.ok()) << line.status();
  const std::string usual = row.in_use(ParseCommandLine({}, {})->config);
  EXPECT_EQ(row.in_use(line->config), wanted == kDefault   ? usual
                                      : wanted == kAsGiven ? value
                                                           : wanted);
}

TEST(ExtremeValuesTest, EachFlagHasARow) {
  std::set<std::string> flags;
  for (const Flag& flag : AllFlags()) flags.insert(flag.name);
  std::set<std::string> rows;
  for (const auto& [name, row] : AllRows()) rows.insert(name);
  EXPECT_THAT(rows, testing::ContainerEq(flags));
}

TEST(ExtremeValuesTest, ZeroEmptyAndLargeValuesFromEachSource) {
  for (const auto& [name, row] : AllRows()) {
    const Flag& flag = *FindFlag(name);
    for (const Source source : {Source::kFlag, Source::kVariable, Source::kFile}) {
      if (source == Source::kFile && KeyOfFlag(flag).empty()) continue;
      Check(flag, row, source, "0", row.zero);
      Check(flag, row, source, "", source == Source::kFlag ? row.empty : kDefault);
      Check(flag, row, source, LargeValueOf(flag), row.large);
    }
  }
}

}  // namespace
}  // namespace server
