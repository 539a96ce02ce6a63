// SPDX-License-Identifier: Apache-2.0
//
// config.h: all settings of a server, and the values that are computed from them.
//
// Errors: InvalidArgument; the text names the flag.

#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "server/config/log_settings.h"
#include "server/config/same_address.h"
#include "server/config/tls_settings.h"
#include "server/config/url.h"  // IWYU pragma: export

namespace server {

// The largest --max-request-bytes. Each member accepts entries of this size from the others,
// whatever its own flag says.
inline constexpr uint64_t kRequestBytesMax = 128 << 20;
// The same for the members that know only format 1.
inline constexpr uint64_t kRequestBytesOfFormat1 = 32 << 20;
inline constexpr uint64_t kTxnOpsMax = 1'000'000;
inline constexpr uint64_t kThreadsMax = 64;
// The largest default of --memory-bytes, and the least with which a member can bear any load.
inline constexpr uint64_t kUsualMemoryBytes = uint64_t{4} << 30;
inline constexpr uint64_t kMemoryBytesMin = 256 << 20;

// The registry of members of a new cluster.
struct DiscoveryConfig {
  // "host:port", or URLs.
  std::vector<std::string> endpoints;
  std::string token;
  std::string user;
  std::string password;
  // Paths of PEM files.
  std::string cert;
  std::string key;
  std::string cacert;
  // False: endpoints without a scheme use TLS. They also do if there is a certificate or a CA.
  bool insecure_transport = true;
  bool skip_verify = false;
  base::Duration request_timeout = std::chrono::seconds(5);
};

// Backups that the member writes by itself.
struct BackupConfig {
  // Empty: none.
  std::string directory;
  base::Duration interval = std::chrono::hours(1);
  uint64_t keep = 24;
  // Public keys of age. Empty: nothing is encrypted.
  std::string recipients_file;
};

struct ArchiveConfig {
  // Empty: none.
  std::string url;
  base::Duration interval = std::chrono::milliseconds(500);
  base::Duration backup_interval = std::chrono::hours(6);
  base::Duration window = std::chrono::hours(168);
  // Otherwise the archive keeps the window that it has.
  bool window_is_given = false;
  base::Duration verify_interval = std::chrono::hours(24);
  uint64_t verify_bytes_per_second = 8 << 20;
  uint64_t backlog_bytes = 1 << 30;
  bool instance_credentials = false;
  // After a promotion, the start moves this to `url`.
  std::string standby_of;
  std::string identity_file;
};

// See server/start/restore_rules.h.
struct RestoreConfig {
  // Empty: none.
  std::string id;
  std::string from;
  std::string to;
  std::string identity_file;
  uint64_t bump_revision = 1'000'000'000;
};

inline constexpr int kNacosGrpcOffset = 1000;

struct Config {
  std::string name = "default";
  // Empty: "<name>.datum" in the working directory.
  std::string data_dir;
  // True if --data-dir was not given.
  bool data_dir_is_default = false;
  // "on" or "off". See server/start/takeover/takeover.h.
  std::string takeover = "on";
  // Where etcd has kept its log, if not in the data directory.
  std::string wal_dir;
  std::vector<std::string> listen_client_urls = {"http://127.0.0.1:2379"};
  std::vector<std::string> advertise_client_urls = {"http://localhost:2379"};
  std::vector<std::string> listen_peer_urls = {"http://127.0.0.1:2380"};
  std::vector<std::string> initial_advertise_peer_urls = {"http://localhost:2380"};
  // URLs that serve HTTP without gRPC. If there are any, listen_client_urls serve only gRPC.
  std::vector<std::string> listen_client_http_urls;
  // URLs that serve only /metrics and the health checks, even before the member has joined its
  // cluster.
  std::vector<std::string> listen_metrics_urls;
  // For HTTP. Nacos's clients expect gRPC on each port plus kNacosGrpcOffset.
  std::vector<std::string> nacos_listen_urls;
  // Each is a base::Network.
  std::vector<std::string> nacos_probe_networks;
  // "name=url,name=url". Empty: the cluster has only this member.
  std::string initial_cluster;
  std::string initial_cluster_token = "etcd-cluster";
  std::string initial_cluster_state = "new";
  // See server/members/discovery.h. Used if there are endpoints and no initial_cluster.
  DiscoveryConfig discovery;
  // --discovery or --discovery-srv, if one was given. These are not supported, so a new cluster
  // needs initial_cluster.
  std::string discovery_flag;
  // See server/disk/forced_cluster.h.
  bool force_new_cluster = false;

  // Refuses membership changes that would leave too few started or connected members.
  bool strict_reconfig_check = true;
  // A member that has lost its data directory joins again, as a new member.
  bool replace_wiped_members = true;
  bool wait_for_all_members = false;
  // Patterns of peer URLs. See server/members/auto_members.h.
  std::vector<std::string> auto_members;
  bool join_as_learner = false;
  // The process does only that, and serves nothing.
  bool remove_unlisted_members = false;
  // The process only prints what it would do.
  bool dry_run = false;
  // Set by the Helm chart, in DATUM_HELM_RELEASE. Messages then name values instead of flags.
  std::string helm_release;
  uint64_t max_learners = 1;
  bool learner_serves = false;
  bool public_member_list = false;
  bool avoid_leadership = false;

  base::Duration heartbeat_interval = std::chrono::milliseconds(50);
  base::Duration election_timeout = std::chrono::milliseconds(400);

  uint64_t quota_backend_bytes = uint64_t{2} << 30;
  // See server/config/auto_compaction.h.
  std::string auto_compaction_mode;
  std::string auto_compaction_retention;
  uint64_t max_request_bytes = 1'572'864;
  uint64_t max_txn_ops = 128;
  uint64_t max_concurrent_streams = UINT32_MAX;
  base::Duration grpc_keepalive_min_time = std::chrono::seconds(5);
  base::Duration grpc_keepalive_interval = std::chrono::hours(2);
  base::Duration grpc_keepalive_timeout = std::chrono::seconds(20);

  uint64_t max_watchers = 1'000'000;
  // The maximum size of watch responses that clients have not read yet: on one stream, and on all.
  uint64_t watch_stream_bytes = 4 << 20;
  uint64_t watch_memory_bytes = 256 << 20;
  base::Duration watch_progress_notify_interval = std::chrono::minutes(10);

  // The memory limit for large answers to Range and Txn and for chunks of RangeStream, all together
  // (server/api/answer_memory.h).
  uint64_t answer_memory_bytes = 128 << 20;
  // See rpc::ServerOptions::unread_max.
  base::Duration unread_timeout = std::chrono::minutes(1);

  uint64_t log_reserve_bytes = 256 << 20;
  // Unless that flag is given, a small store keeps less: its snapshot is cheaper than the entries.
  bool log_reserve_follows_store = false;
  uint64_t snapshot_catchup_entries = 0;
  // The maximum rate at which a snapshot is sent to another member, in bytes per second. 0: no
  // limit.
  uint64_t snapshot_rate_bytes = 0;
  // The rate of the scrub in bytes per second (0: off), and its pause between two passes.
  uint64_t scrub_rate_bytes = 4 << 20;
  base::Duration scrub_pause = std::chrono::hours(1);
  // The NOSPACE alarm is raised when less disk space than this is free.
  uint64_t min_free_bytes = 256 << 20;
  uint64_t datum_cache_bytes = 400 << 20;
  uint64_t value_cache_bytes = 1 << 30;
  uint64_t block_cache_bytes = 128 << 20;
  uint64_t write_buffer_bytes = 128 << 20;
  uint64_t rpc_memory_bytes = 1 << 30;
  // The limit of each queue of entries, recent keys or changes. It has no flag of its own.
  uint64_t queue_bytes = 64 << 20;
  // The limits of one response in memory, and of the events that one revision has for one watcher.
  // They have no flags of their own.
  uint64_t answer_bytes_max = 512 << 20;
  uint64_t watch_revision_bytes_max = 1 << 30;
  // FitToMachine (machine.h) replaces each 0.
  uint64_t memory_bytes = 0;
  uint64_t client_threads = 0;
  uint64_t read_threads = 0;
  uint64_t rocksdb_threads = 0;

  ClientTls client_tls;
  PeerTls peer_tls;
  TlsLimits tls_limits;

  // "simple", or "jwt,..." with its options.
  std::string auth_token = "simple";
  uint64_t auth_token_ttl_s = 300;
  uint64_t bcrypt_cost = 10;
  // In characters. 0: no minimum.
  uint64_t min_password_length = 0;
  // Empty: none.
  std::string root_password_file;
  // See server/auth/oidc/settings.h. Empty: no single sign-on.
  std::string oidc_config_file;

  // The file of the audit log (server/audit/audit_trail.h). Empty: none.
  std::string audit_log;
  std::vector<std::string> audit_log_methods;
  std::vector<std::string> audit_log_prefixes;
  LogRotation audit_log_rotation = {.size_max_mib = 100, .files_max = 10};

  // Serves /v3/... as JSON.
  bool enable_grpc_gateway = true;
  // "on", "read" or "off". See server/features/console/page.h.
  std::string console = "on";
  std::string console_label;
  std::string console_color = "blue";
  // "extensive" adds histograms of the duration of each RPC.
  std::string metrics = "basic";
  // Origins such as http://host:port. "*" or an empty list allows all.
  std::vector<std::string> cors = {"*"};
  // Accepted values of the Host header on plain HTTP, without port. "*" or an empty list: all.
  std::vector<std::string> host_whitelist = {"*"};
  // A unary request that takes longer is logged.
  base::Duration warning_unary_request_duration = std::chrono::milliseconds(300);

  BackupConfig backup;
  ArchiveConfig archive;
  RestoreConfig restore;
  LogSettings log;

  // Checks all settings except --initial-cluster. That flag is used only until the data directory
  // has an identity. It may be outdated afterwards. ComputeInitialCluster checks it.
  absl::Status Validate() const;

  bool IsStandby() const { return !archive.standby_of.empty(); }

  // The timeout of a request without a deadline, as in etcd.
  base::Duration RequestTimeout() const { return std::chrono::seconds(5) + 2 * election_timeout; }
  // What one other member may have under way to this one.
  uint64_t PeerWindowBytes() const { return std::min<uint64_t>(queue_bytes / 4, 32 << 20); }
};

// A member of the first configuration.
struct InitialMember {
  uint64_t id = 0;
  std::string name;
  std::vector<std::string> peer_urls;
};

// The cluster that --initial-cluster describes. All members compute the same ids, as in etcd: a
// member id is a hash of the peer URLs and the token, and the cluster id is a hash of the member
// ids.
struct InitialCluster {
  uint64_t cluster_id = 0;
  uint64_t self = 0;
  std::vector<InitialMember> members;  // ascending by id
};

// Requires: config.Validate().ok(). Errors: InvalidArgument if --initial-cluster is wrong.
// It may name this member by other host names than --initial-advertise-peer-urls does. Its URLs
// are the ones that count.
absl::StatusOr<InitialCluster> ComputeInitialCluster(const Config& config,
                                                     const Resolver& resolve = PatientResolver());

}  // namespace server
