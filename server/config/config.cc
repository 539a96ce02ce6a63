// SPDX-License-Identifier: Apache-2.0

#include "server/config/config.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/network.h"
#include "base/sha1.h"
#include "base/status.h"
#include "server/config/auto_compaction.h"
#include "server/config/flag_value.h"
#include "server/config/invalid.h"
#include "server/config/member_list.h"
#include "server/config/secrets.h"

namespace server {
namespace {

absl::Status CheckOptionalUrls(std::string_view flag, const std::vector<std::string>& urls) {
  for (const std::string& url : urls) {
    const auto parsed = ParseUrl(url);
    if (!parsed.ok()) return Invalid(flag, std::string(parsed.status().message()));
  }
  return absl::OkStatus();
}

absl::Status CheckUrls(std::string_view flag, const std::vector<std::string>& urls) {
  if (urls.empty()) return Invalid(flag, "at least one URL is needed");
  return CheckOptionalUrls(flag, urls);
}

absl::Status CheckNacosUrls(const std::vector<std::string>& urls) {
  constexpr std::string_view kFlag = "nacos-listen-urls";
  RETURN_IF_ERROR(CheckOptionalUrls(kFlag, urls));
  for (const std::string& url : urls) {
    const int port = ParseUrl(url)->port;
    if (port == 0 || port + kNacosGrpcOffset > UINT16_MAX) {
      return Invalid(kFlag,
                     "each URL needs a port from 1 to 64535, because gRPC takes that + 1000");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckNacosProbes(const Config& config) {
  constexpr std::string_view kFlag = "nacos-probe-networks";
  if (!config.nacos_probe_networks.empty() && config.nacos_listen_urls.empty())
    return Invalid(kFlag, "it needs --nacos-listen-urls");
  for (const std::string& text : config.nacos_probe_networks) {
    if (!base::Network::Parse(text))
      return Invalid(kFlag, "'" + text + "' is no network like 10.0.0.0/8 or fd00::/8");
  }
  return absl::OkStatus();
}

absl::Status CheckHttp(const Config& config) {
  RETURN_IF_ERROR(CheckNacosProbes(config));
  RETURN_IF_ERROR(CheckNacosUrls(config.nacos_listen_urls));
  RETURN_IF_ERROR(CheckOptionalUrls("listen-client-http-urls", config.listen_client_http_urls));
  RETURN_IF_ERROR(CheckOptionalUrls("listen-metrics-urls", config.listen_metrics_urls));
  std::set<std::string> for_grpc;
  for (const std::string& url : config.listen_client_urls)
    for_grpc.insert(ParseUrl(url)->Address());
  for (const std::string& url : config.listen_client_http_urls) {
    if (!for_grpc.contains(ParseUrl(url)->Address())) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ",
        url));
  }
  for (const std::string& origin : config.cors) {
    if (origin == "*" || origin.find("://") != std::string::npos) continue;
    return Invalid("cors", absl::StrCat("'", origin, "' is not an origin like http://host:port"));
  }
  return absl::OkStatus();
}

uint64_t HashToId(std::string_view bytes) {
  const auto digest = base::Sha1(bytes);
  uint64_t id = 0;
  for (size_t i = 0; i < 8; ++i) id = id << 8 | digest[i];
  return id;
}

uint64_t MemberId(std::vector<std::string> peer_urls, const std::string& token) {
  std::sort(peer_urls.begin(), peer_urls.end());
  return HashToId(absl::StrJoin(peer_urls, "") + token);
}

uint64_t ClusterId(const std::vector<InitialMember>& members) {
  std::string bytes;
  for (const InitialMember& member : members) {
    for (int shift = 56; shift >= 0; shift -= 8) {
      bytes.push_back(static_cast<char>((member.id >> shift) & 0xff));
    }
  }
  return HashToId(bytes);
}

absl::Status CheckRestore(const Config& config) {
  const RestoreConfig& restore = config.restore;
  if (restore.id.empty()) {
    if (restore.from.empty() && restore.to.empty()) return absl::OkStatus();
    return Invalid(restore.from.empty() ? "restore-to" : "restore-from",
                   "it needs --restore-id with a new name, so that it acts only once");
  }
  const auto fits = [](char c) { return absl::ascii_isalnum(c) || absl::StrContains("._-", c); };
  if (restore.id.size() > 64 || !std::ranges::all_of(restore.id, fits)) {
    return Invalid("restore-id", "it may have up to 64 letters, digits, '.', '_' and '-'");
  }
  if (config.remove_unlisted_members) return absl::OkStatus();
  if (restore.from.empty()) return Invalid("restore-id", "it needs --restore-from");
  if (config.IsStandby() || config.force_new_cluster || config.join_as_learner) {
    return Invalid("restore-id",
                   "it cannot be used with --standby-of, --force-new-cluster or --join-as-learner");
  }
  ASSIGN_OR_RETURN(const UrlsByName listed, ListedIn(config));
  if (absl::string_view named = restore.from; absl::ConsumePrefix(&named, "member:") &&
                                              named != config.name &&
                                              !listed.contains(std::string(named))) {
    return Invalid("restore-from", absl::StrCat(named, " is not in --initial-cluster"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Config::Validate() const {
  if (name.empty()) return Invalid("name", "it must not be empty");
  if (name.find_first_of(",=/") != std::string::npos) {
    return Invalid("name", "it must not contain a comma, '=' or '/'");
  }
  RETURN_IF_ERROR(CheckUrls("listen-client-urls", listen_client_urls));
  RETURN_IF_ERROR(CheckUrls("advertise-client-urls", advertise_client_urls));
  RETURN_IF_ERROR(CheckUrls("listen-peer-urls", listen_peer_urls));
  RETURN_IF_ERROR(CheckUrls("initial-advertise-peer-urls", initial_advertise_peer_urls));
  RETURN_IF_ERROR(CheckHttp(*this));
  RETURN_IF_ERROR(CheckTls(*this));
  RETURN_IF_ERROR(log.Validate());
  RETURN_IF_ERROR(CheckAutoMembers(*this));
  RETURN_IF_ERROR(CheckRestore(*this));
  if (initial_cluster_state != "new" && initial_cluster_state != "existing") {
    return Invalid("initial-cluster-state", "it must be 'new' or 'existing'");
  }
  if (heartbeat_interval < std::chrono::milliseconds(1) ||
      heartbeat_interval > std::chrono::seconds(10)) {
    return Invalid("heartbeat-interval", "it must be from 1 to 10000 ms");
  }
  if (election_timeout < 5 * heartbeat_interval) {
    return Invalid("election-timeout", "it must be at least five heartbeat intervals");
  }
  if (election_timeout > std::chrono::seconds(50)) {
    return Invalid("election-timeout", "it must be at most 50000 ms");
  }
  if (max_request_bytes == 0 || max_request_bytes > kRequestBytesMax) {
    return Invalid("max-request-bytes", absl::StrCat("it must be from 1 to ", kRequestBytesMax));
  }
  if (max_concurrent_streams == 0) return Invalid("max-concurrent-streams", "it must not be 0");
  if (rpc_memory_bytes < (64 << 20)) {
    return Invalid("rpc-memory-bytes", "it must be at least 67108864");
  }
  if (watch_progress_notify_interval < std::chrono::milliseconds(100)) {
    return Invalid("watch-progress-notify-interval", "it must be at least 100ms");
  }
  if (!ParseAutoCompaction(auto_compaction_mode, "").ok()) {
    return Invalid("auto-compaction-mode", "it must be 'periodic' or 'revision'");
  }
  const auto compaction = ParseAutoCompaction(auto_compaction_mode, auto_compaction_retention);
  if (!compaction.ok()) {
    return Invalid("auto-compaction-retention", std::string(compaction.status().message()));
  }
  if (answer_memory_bytes == 0) return Invalid("answer-memory-bytes", "it must not be 0");
  if (unread_timeout < std::chrono::seconds(1)) {
    return Invalid("unread-timeout", "it must be at least 1s");
  }
  if (min_password_length > 72) {
    return Invalid("min-password-length", "it must be at most 72, the longest possible password");
  }
  if (max_watchers == 0) return Invalid("max-watchers", "it must not be 0");
  if (watch_stream_bytes < (64 << 10)) {
    return Invalid("watch-stream-bytes", "it must be at least 65536");
  }
  if (backup.interval < std::chrono::seconds(1)) {
    return Invalid("backup-interval", "it must be at least 1s");
  }
  if (backup.keep == 0) return Invalid("backup-keep", "it must be at least 1");
  if (archive.interval < std::chrono::milliseconds(10) ||
      archive.interval > std::chrono::minutes(1)) {
    return Invalid("archive-interval", "it must be from 10ms to 1m");
  }
  if (archive.backup_interval < std::chrono::seconds(1))
    return Invalid("archive-backup-interval", "it must be at least 1s");
  if (IsStandby() && force_new_cluster)
    return Invalid("force-new-cluster", "it cannot be used with --standby-of");
  if (archive.window < std::chrono::seconds(1))
    return Invalid("archive-window", "it must be at least 1s");
  return absl::OkStatus();
}

absl::StatusOr<InitialCluster> ComputeInitialCluster(const Config& config,
                                                     const Resolver& resolve) {
  UrlsByName urls_by_name;
  if (config.initial_cluster.empty() && !config.discovery_flag.empty()) {
    // Without this check, each member would form a cluster of its own.
    return Invalid(
        config.discovery_flag,
        "this kind of discovery is not supported; use --discovery-endpoints, or name all "
        "members with --initial-cluster");
  }
  if (config.initial_cluster.empty()) {
    urls_by_name[config.name] = config.initial_advertise_peer_urls;
  } else {
    ASSIGN_OR_RETURN(urls_by_name, ParseInitialCluster(config.initial_cluster,
                                                       config.initial_cluster_state == "existing"));
  }
  const auto self = urls_by_name.find(config.name);
  if (self == urls_by_name.end()) {
    return Invalid("initial-cluster",
                   absl::StrCat("this member's name '", config.name, "' is not in it"));
  }
  const auto& advertised = config.initial_advertise_peer_urls;
  if (!SameUrls(self->second, advertised, resolve)) {
    return Invalid(
        "initial-cluster",
        absl::StrCat("it has ", config.name, "=", absl::StrJoin(self->second, ","),
                     ", but --initial-advertise-peer-urls is ", absl::StrJoin(advertised, ",")));
  }
  InitialCluster cluster;
  for (const auto& [name, urls] : urls_by_name) {
    cluster.members.push_back({MemberId(urls, config.initial_cluster_token), name, urls});
  }
  std::sort(cluster.members.begin(), cluster.members.end(),
            [](const InitialMember& a, const InitialMember& b) { return a.id < b.id; });
  cluster.self = MemberId(self->second, config.initial_cluster_token);
  cluster.cluster_id = ClusterId(cluster.members);
  return cluster;
}

}  // namespace server
