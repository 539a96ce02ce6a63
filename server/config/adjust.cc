// SPDX-License-Identifier: Apache-2.0

#include "server/config/adjust.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/units.h"
#include "server/config/flag_value.h"

namespace server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// By default, the election timeout is at least this many heartbeat intervals, but not longer than
// kElectionTimeoutMax.
constexpr int kHeartbeatsPerElection = 8;
constexpr base::Duration kElectionTimeoutMax = seconds(50);
// Heartbeats wait while the raft thread copies an entry for each follower.
constexpr base::Duration kSendTimePerMib = milliseconds(20);

std::string TextOf(uint64_t number) { return absl::StrCat(number); }
std::string TextOf(base::Duration time) { return absl::FormatDuration(absl::FromChrono(time)); }

class Adjuster {
 public:
  Adjuster(const std::set<std::string>& given, Config* config) : given_(given), config_(*config) {}

  std::vector<std::string> Run() {
    UseDefaultsForZero();
    KeepWithinLimits();
    ReadRetention();
    FollowOtherFlags();
    FollowRequestSize();
    FindUnused();
    return std::move(warnings_);
  }

 private:
  bool Has(const std::string& flag) const { return given_.contains(flag); }

  template <typename T>
  static void OrDefault(T* value, const T& usual) {
    if (*value == T()) *value = usual;
  }

  void UseDefaultsForZero() {
    const Config usual;
    for (const auto field : {&Config::listen_client_urls, &Config::advertise_client_urls,
                             &Config::listen_peer_urls, &Config::initial_advertise_peer_urls}) {
      OrDefault(&(config_.*field), usual.*field);
    }
    for (const auto field : {&Config::quota_backend_bytes, &Config::max_concurrent_streams,
                             &Config::auth_token_ttl_s}) {
      OrDefault(&(config_.*field), usual.*field);
    }
    OrDefault(&config_.watch_progress_notify_interval, usual.watch_progress_notify_interval);
    OrDefault(&config_.warning_unary_request_duration, usual.warning_unary_request_duration);
    OrDefault(&config_.discovery.request_timeout, usual.discovery.request_timeout);
    OrDefault(&config_.tls_limits.self_signed_years, usual.tls_limits.self_signed_years);
    OrDefault(&config_.tls_limits.version_min, usual.tls_limits.version_min);
    OrDefault(&config_.metrics, usual.metrics);
    OrDefault(&config_.log.level, usual.log.level);
    OrDefault(&config_.log.format, usual.log.format);
    OrDefault(&config_.log.outputs, usual.log.outputs);
    // etcd's help says "0 to disable". etcd then passes neither value to gRPC, whose defaults are
    // the same as those of the flags.
    if (config_.grpc_keepalive_interval == base::Duration::zero() ||
        config_.grpc_keepalive_timeout == base::Duration::zero()) {
      for (const auto& [flag, field] :
           {std::pair("grpc-keepalive-interval", &Config::grpc_keepalive_interval),
            std::pair("grpc-keepalive-timeout", &Config::grpc_keepalive_timeout)}) {
        if (config_.*field == base::Duration::zero()) config_.*field = usual.*field;
        Replace(flag, &(config_.*field), usual.*field, "the other keepalive flag is 0");
      }
    }
  }

  void KeepWithinLimits() {
    Limit<base::Duration>("grpc-keepalive-interval", &config_.grpc_keepalive_interval, seconds(1),
                          base::Duration::max());
    // The kernel takes it as milliseconds in an int.
    Limit<base::Duration>("grpc-keepalive-timeout", &config_.grpc_keepalive_timeout, {},
                          std::chrono::hours(24 * 24));
    Limit<base::Duration>("watch-progress-notify-interval", &config_.watch_progress_notify_interval,
                          milliseconds(100), base::Duration::max());
    Limit<uint64_t>("client-threads", &config_.client_threads, 0, kThreadsMax);
    Limit<uint64_t>("read-threads", &config_.read_threads, 0, kThreadsMax);
    Limit<uint64_t>("rocksdb-threads", &config_.rocksdb_threads, 0, kThreadsMax);
    Limit<uint64_t>("max-txn-ops", &config_.max_txn_ops, 0, kTxnOpsMax);
    Limit<uint64_t>("max-request-bytes", &config_.max_request_bytes, 0, kRequestBytesMax);
    Limit<uint64_t>("auth-token-ttl", &config_.auth_token_ttl_s, 0, 10 * 365 * 24 * 3600);
    Limit<uint64_t>("self-signed-cert-validity", &config_.tls_limits.self_signed_years, 0, 1000);
    if (config_.bcrypt_cost < 4 || config_.bcrypt_cost > 31) {
      Replace("bcrypt-cost", &config_.bcrypt_cost, Config().bcrypt_cost, "it is not from 4 to 31");
    }
    if (config_.metrics != "basic" && config_.metrics != "extensive") {
      Ignore("metrics", "it is neither basic nor extensive");
      config_.metrics = "basic";
    }
    if (config_.max_txn_ops == 0) {
      warnings_.emplace_back("each Txn with operations will be refused flag=--max-txn-ops value=0");
    }
  }

  // etcd accepts a retention that is too long or does not fit the mode, and then never compacts.
  void ReadRetention() {
    std::string& text = config_.auto_compaction_retention;
    const absl::StatusOr<WholeNumber> number = ParseWholeNumber(text);
    absl::Duration period;
    if (number.ok() && !number->negative) {
      text = TextOf(number->size);
      period = absl::Hours(number->size);
    } else if (!base::ParseDuration(text, &period)) {
      return;
    }
    const bool counts_revisions = config_.auto_compaction_mode == "revision";
    if (counts_revisions ? number.ok() : period <= absl::Hours(365 * 24)) return;
    Ignore("auto-compaction-retention",
           counts_revisions ? "it is a duration, but the mode is revision. Nothing is compacted"
                            : "it is more than a year. Nothing is compacted");
    text = "0";
  }

  void FollowOtherFlags() {
    config_.archive.window_is_given = Has("archive-window");
    if (config_.data_dir.empty()) {
      config_.data_dir = config_.name + ".datum";
      config_.data_dir_is_default = true;
    }
    if (Has("listen-client-urls") && !Has("advertise-client-urls")) {
      config_.advertise_client_urls = config_.listen_client_urls;
    }
    if (Has("heartbeat-interval") && !Has("election-timeout")) {
      config_.election_timeout = std::max(
          config_.election_timeout,
          std::min(kHeartbeatsPerElection * config_.heartbeat_interval, kElectionTimeoutMax));
    }
  }

  void FollowRequestSize() {
    if (config_.max_request_bytes <= kRequestBytesOfFormat1) return;
    if (config_.max_request_bytes > config_.rpc_memory_bytes / 2) {
      Replace("max-request-bytes", &config_.max_request_bytes, config_.rpc_memory_bytes / 2,
              "a request may take at most half of --rpc-memory-bytes");
    }
    const base::Duration send_time =
        kSendTimePerMib * static_cast<int64_t>(config_.max_request_bytes >> 20);
    if (config_.election_timeout >= send_time) return;
    if (!Has("election-timeout")) {
      config_.election_timeout = send_time;
      return;
    }
    warnings_.push_back(absl::StrCat(
        "a request of --max-request-bytes may cause an election help=\"--election-timeout=",
        send_time / milliseconds(1), "\""));
  }

  void FindUnused() {
    for (const std::string& flag : given_) {
      if (!IsUsed(*FindFlag(flag))) continue;
      if (flag.starts_with("audit-log-") && config_.audit_log.empty()) {
        Ignore(flag, "--audit-log is missing");
      } else if (flag == "log-rotation-config-json" && !config_.log.rotate) {
        Ignore(flag, "--enable-log-rotation is missing");
      } else if (flag == "discovery-endpoints" && !config_.initial_cluster.empty()) {
        Ignore(flag, "--initial-cluster names the members");
      } else if (flag.starts_with("discovery-") && config_.discovery.endpoints.empty()) {
        Ignore(flag, "--discovery-endpoints is missing");
      } else if (flag == "auth-token-ttl" && config_.auth_token != "simple") {
        Ignore(flag, "it is only for --auth-token=simple");
      }
    }
    for (const auto* rotation : {&config_.log.rotation, &config_.audit_log_rotation}) {
      for (const std::string& key : rotation->unknown_keys) {
        warnings_.push_back(absl::StrCat("unknown key of a log rotation ignored key=", key));
      }
    }
  }

  template <typename T>
  void Limit(const char* flag, T* value, T least, T most) {
    Replace(flag, value, std::clamp(*value, least, most),
            *value < least ? "this is the minimum" : "this is the maximum");
  }

  template <typename T>
  void Replace(const char* flag, T* value, T used, const char* cause) {
    if (*value == used) return;
    *value = used;
    warnings_.push_back(absl::StrCat("value replaced flag=--", flag, " in_use=", TextOf(used),
                                     " cause=\"", cause, "\""));
  }

  void Ignore(const std::string& flag, const char* cause) {
    warnings_.push_back(absl::StrCat("flag ignored flag=--", flag, " cause=\"", cause, "\""));
  }

  const std::set<std::string>& given_;
  Config& config_;
  std::vector<std::string> warnings_;
};

}  // namespace

std::vector<std::string> AdjustConfig(const std::set<std::string>& given, Config* config) {
  return Adjuster(given, config).Run();
}

}  // namespace server
