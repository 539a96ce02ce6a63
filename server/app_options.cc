// SPDX-License-Identifier: Apache-2.0

#include "server/app_options.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/status.h"
#include "server/log/log_file.h"

namespace server {
namespace {

// Lines of the audit log that wait for the disk. More are dropped, and counted in the log.
constexpr size_t kAuditBytesMax = 64 << 20;
// The limit for clients also counts these requests. It should refuse them first.
constexpr uint64_t kInboxBytesMin = 24 << 20;

}  // namespace

raft::NodeOptions NodeOptionsOf(const Config& config, const Storage& storage) {
  raft::NodeOptions options;
  options.self = raft::NodeId(storage.identity().member_id());
  for (const Member& member : storage.founders) options.voters.push_back(raft::NodeId(member.id));
  if (!storage.founders.empty()) options.bootstrap_command = BootstrapCommand(storage.founders);
  options.heartbeat_interval = config.heartbeat_interval;
  options.election_timeout = config.election_timeout;
  options.avoids_leadership = config.avoid_leadership;
  options.inbox_bytes_max = std::max(config.queue_bytes, kInboxBytesMin);
  options.applying_bytes_max = config.queue_bytes;
  options.log_cache_bytes_max = config.queue_bytes / 2;
  options.read_threads = static_cast<int>(config.read_threads);
  options.random_seed = base::EntropySeed();
  return options;
}

GateOptions GateOptionsOf(const Config& config, const Storage& storage,
                          std::function<int64_t()> calendar_ms) {
  return {.cluster_id = storage.identity().cluster_id(),
          .member_id = storage.identity().member_id(),
          .max_request_bytes = config.max_request_bytes,
          .request_timeout = config.RequestTimeout(),
          .election_timeout = config.election_timeout,
          .calendar_ms = std::move(calendar_ms),
          .format = [&storage] { return storage.machine->format(); },
          .new_fields = NewFields(),
          .just_restored = storage.machine->just_restored(),
          .learner_serves = config.learner_serves};
}

store::WatchHubOptions WatchHubOptionsOf(const Config& config, const Storage& storage) {
  store::WatchHubOptions options;
  options.cluster_id = storage.identity().cluster_id();
  options.member_id = storage.identity().member_id();
  options.watchers_max = config.max_watchers;
  options.stream_bytes_max = config.watch_stream_bytes;
  options.change_bytes_max = config.queue_bytes;
  options.sent_bytes_max = config.watch_memory_bytes;
  options.revision_bytes_max = config.watch_revision_bytes_max;
  options.response_bytes = config.max_request_bytes + kRequestOverheadBytes;
  options.progress_interval = config.watch_progress_notify_interval;
  options.random_seed = base::EntropySeed();
  return options;
}

SpaceWatch WatchedSpace(const Config& config, const Storage& storage) {
  const std::string& path = storage.directory->path();
  return SpaceWatch({.directory = path, .min_free_bytes = config.min_free_bytes},
                    [path] { return ReadDiskSpace(path); });
}

PeerIdentity IdentityOf(const Storage& storage) {
  return {storage.identity().cluster_id(), storage.identity().member_id(),
          storage.identity().data_dir_uuid(), storage.peer_urls, storage.began_cluster};
}

GatewayOptions GatewayOptionsOf(const Config& config, const State* state, LongWork* long_work) {
  return {.request_bytes_max = config.max_request_bytes + kRequestOverheadBytes,
          .names_are_users =
              [state, certificates = config.client_tls.client_cert_auth] {
                return certificates && state->auth_enabled();
              },
          .run_long =
              [long_work](const std::string& connection, std::function<void()> job) {
                long_work->Post(connection, std::move(job));
              }};
}

absl::StatusOr<std::unique_ptr<Logger>> OpenAuditLog(const Config& config) {
  if (config.audit_log.empty()) return std::unique_ptr<Logger>();
  ASSIGN_OR_RETURN(auto file, LogFile::Open(config.audit_log, &config.audit_log_rotation));
  std::vector<std::unique_ptr<LogOutput>> outputs;
  outputs.push_back(std::move(file));
  return std::make_unique<Logger>(LogFormat::kJson, std::move(outputs), kAuditBytesMax);
}

}  // namespace server
