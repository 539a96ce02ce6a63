// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/server_metrics.h"

#include <ctime>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "server/config/flags.h"
#include "server/http/respond.h"
#include "server/metrics/archive_metrics.h"
#include "server/metrics/process_metrics.h"
#include "store/format/datum.h"
#include "store/kv/lease.h"

namespace server {
namespace {

constexpr char kPageType[] = "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

// The labels of raft::CommitWait, in its order.
constexpr const char* kCommitWaits[] = {"none",      "no_quorum", "own_disk", "peer_disk",
                                        "snapshot",  "transfer",  "apply",    "learner_lags",
                                        "no_leader", "no_state"};
static_assert(std::size(kCommitWaits) == static_cast<size_t>(raft::CommitWait::kNoState) + 1);

}  // namespace

ServerMetrics::ServerMetrics(const Options& options, const base::Clock* clock)
    : member_id_(options.member_id),
      clock_(*clock),
      node_(clock),
      slow_calls_(options.slow_request, &node_.write_stages()),
      calls_(clock, options.extensive, &slow_calls_),
      received_snapshots_(clock) {}

void ServerMetrics::OnCommit(std::span<const store::WriteOperation> batch,
                             const store::AppliedRecord& numbers) {
  uint64_t puts = 0;
  uint64_t put_bytes = 0;
  uint64_t deletes = 0;
  store::Datum datum;
  for (const store::WriteOperation& operation : batch) {
    if (operation.family != store::Family::kDatum) continue;
    if (operation.is_delete) {
      ++deletes;
    } else if (store::DecodeDatum(operation.value, &datum).ok()) {
      ++puts;
      put_bytes += operation.key.size() + datum.value_bytes();
    }
  }
  if (puts > 0) puts_.Add(puts);
  if (puts > 0) put_bytes_.Add(put_bytes);
  if (deletes > 0) deletes_.Add(deletes);
  store::ForEachLeaseChange(batch, [this](const store::LeaseChange& change) {
    if (change.granted) lease_ttls_.Add(static_cast<uint64_t>(change.ttl_seconds));
  });
  const int64_t compacted = numbers.compact_revision;
  if (compact_revision_.value_or(compacted) != compacted) last_compaction_ = time(nullptr);
  compact_revision_ = compacted;
}

MetricsPage ServerMetrics::Page() const {
  MetricsPage page;
  WriteNode(&page);
  node_.WriteTo(&page);
  WriteState(&page);
  WriteCache(&page);
  WriteScrub(&page);
  WriteBackups(&page);
  WriteArchiveMetrics(parts_.archive ? parts_.archive() : datum::archive::StatusResponse(), &page);
  WriteWatches(&page);
  WritePeers(&page);
  page.Gauge("datum_history_conflict",
             "1 if this member or a peer does not serve, because their histories differ.")
      .Add(parts_.history_conflict && parts_.history_conflict() ? 1 : 0);
  if (parts_.write_features) parts_.write_features(&page);
  received_snapshots_.WriteTo(&page);
  WriteLeases(&page);
  WriteLimits(&page);
  WriteIssuers(&page);
  WriteCompactions(&page);
  WriteHealth(&page);
  WriteResources(&page);
  calls_.WriteTo(&page);
  WriteProcessMetrics(&page);
  return page;
}

rpc::HttpHandler ServerMetrics::Handler() const {
  return [this](std::shared_ptr<rpc::HttpExchange> exchange) {
    Respond(exchange.get(), 200, {{"content-type", kPageType}}, Page().Text());
    return IgnoreBody();
  };
}

void ServerMetrics::WriteNode(MetricsPage* page) const {
  const raft::NodeStatus status =
      parts_.replica == nullptr ? raft::NodeStatus() : parts_.replica->status();
  const auto gauge = [&](const char* name, const char* help, uint64_t value) {
    page->Gauge(name, help).Add(static_cast<double>(value));
  };
  gauge("etcd_server_has_leader", "1 if this member knows a leader.",
        status.leader != raft::kNobody);
  gauge("etcd_server_is_leader", "1 if this member is the leader.",
        status.role == raft::Role::kLeader);
  gauge("etcd_server_is_learner", "1 if this member is a learner.", status.is_learner);
  gauge("etcd_server_proposals_committed_total", "The commit index.", status.commit_index.value());
  gauge("etcd_server_proposals_applied_total", "The index of the last applied entry.",
        status.applied_index.value());
  gauge("datum_raft_term", "The current term.", status.term.value());
  gauge("datum_raft_abstaining",
        "1 while this member does not vote, because it may have lost acknowledged entries.",
        status.abstaining);
  gauge("datum_disk_nearly_full", "1 while the disk has less free space than --min-free-bytes.",
        status.room != raft::DiskRoom::kEnough);
  gauge("datum_state_lost", "1 while this member replaces its damaged state.", status.state_lost);
  MetricsPage::Metric waits =
      page->Gauge("datum_commit_wait",
                  "1 for the reason why commits are delayed, as far as this member knows.");
  for (size_t i = 1; i < std::size(kCommitWaits); ++i) {
    waits.Add(static_cast<size_t>(status.commit_wait) == i, {{"reason", kCommitWaits[i]}});
  }
  page->Gauge("etcd_server_id", "Always 1. The label is the id of this member.")
      .Add(1, {{"server_id", base::Hex(member_id_)}});
  page->Gauge("etcd_server_version", "Always 1. The label is the version of the API.")
      .Add(1, {{"server_version", kApiVersion}});
  page->Gauge("etcd_cluster_version", "Always 1. The label is the version of the cluster.")
      .Add(1, {{"cluster_version", kClusterVersion}});
}

void ServerMetrics::WriteState(MetricsPage* page) const {
  const State* const state = parts_.state;
  MetricsPage::Metric size = page->Gauge("etcd_mvcc_db_total_size_in_bytes",
                                         "The size of the store that the quota limits.");
  if (state != nullptr) size.Add(static_cast<double>(state->size_bytes()));
  MetricsPage::Metric in_use = page->Gauge(
      "etcd_mvcc_db_total_size_in_use_in_bytes",
      "Equal to etcd_mvcc_db_total_size_in_bytes, because Datum needs no defragmentation.");
  if (state != nullptr) in_use.Add(static_cast<double>(state->size_in_use_bytes()));
  page->Gauge("etcd_server_quota_backend_bytes", "The quota, `--quota-backend-bytes`.")
      .Add(static_cast<double>(parts_.quota_bytes));
  MetricsPage::Metric revision =
      page->Gauge("etcd_debugging_mvcc_current_revision", "The revision of the store.");
  if (state != nullptr) revision.Add(static_cast<double>(state->revision()));
  MetricsPage::Metric format = page->Gauge(
      "datum_cluster_format", "The format of the cluster. `datumctl cluster upgrade` raises it.");
  if (parts_.machine != nullptr) format.Add(parts_.machine->format());
  MetricsPage::Metric retained = page->Gauge(
      "datum_retained_bytes", "The part of the store's size that retention rules keep.");
  if (parts_.machine != nullptr)
    retained.Add(static_cast<double>(parts_.machine->retained_bytes()));
  MetricsPage::Metric auth =
      page->Gauge("etcd_debugging_auth_revision",
                  "How often users, roles or authentication have changed, plus 1.");
  if (state != nullptr) auth.Add(static_cast<double>(state->auth()->revision));
  MetricsPage::Metric alarms =
      page->Gauge("etcd_debugging_server_alarms", "1 for each alarm that is raised.");
  if (state != nullptr) {
    for (const etcdserverpb::AlarmMember& alarm : state->alarms()) {
      alarms.Add(1, {{"server_id", base::Hex(alarm.memberid())},
                     {"alarm_type", etcdserverpb::AlarmType_Name(alarm.alarm())}});
    }
  }
  page->Counter("etcd_mvcc_put_total", "Keys that were written, also in Txns.").Add(puts_.total());
  page->Counter("etcd_mvcc_delete_total", "Keys that were deleted, also in Txns.")
      .Add(deletes_.total());
  page->Gauge("etcd_debugging_mvcc_total_put_size_in_bytes",
              "The size of all keys and values that were written since the start.")
      .Add(static_cast<double>(put_bytes_.total()));
  page->Histogram("etcd_disk_backend_commit_duration_seconds",
                  "How long the state's engine takes to write a batch of applied entries.")
      .Add(state_write_);
}

void ServerMetrics::WriteCache(MetricsPage* page) const {
  const store::KvMachine* const machine = parts_.machine;
  MetricsPage::Metric compacted =
      page->Gauge("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction.");
  if (machine != nullptr) compacted.Add(static_cast<double>(machine->compact_revision()));
  MetricsPage::Metric keys =
      page->Gauge("etcd_debugging_mvcc_keys_total", "The approximate number of keys.");
  if (machine != nullptr) keys.Add(static_cast<double>(machine->keys_estimate()));
  MetricsPage::Metric disk =
      page->Gauge("datum_state_disk_bytes", "The size of the state on disk and in write buffers.");
  if (machine != nullptr) disk.Add(static_cast<double>(machine->physical_bytes()));
  MetricsPage::Metric bytes =
      page->Gauge("datum_prefix_bytes",
                  "The size of the live datums below the largest prefixes. Approximate, "
                  "and only while authentication is off.");
  const auto prefixes = parts_.prefixes ? parts_.prefixes() : std::vector<store::PrefixSize>();
  for (const auto& size : prefixes) {
    bytes.Add(static_cast<double>(size.bytes), {{"prefix", absl::CHexEscape(size.prefix)}});
  }
  MetricsPage::Metric counts =
      page->Gauge("datum_prefix_keys",
                  "The number of keys below the largest prefixes. Approximate, "
                  "and only while authentication is off.");
  for (const auto& size : prefixes) {
    counts.Add(static_cast<double>(size.keys), {{"prefix", absl::CHexEscape(size.prefix)}});
  }
  const store::DatumCache::Uses uses =
      machine == nullptr ? store::DatumCache::Uses() : machine->cache_uses();
  page->Counter("datum_cache_hits_total", "Lookups of gets and puts that the cache has answered.")
      .Add(static_cast<double>(uses.hits));
  page->Counter("datum_cache_misses_total", "Lookups of gets and puts that were not in the cache.")
      .Add(static_cast<double>(uses.misses));
}

void ServerMetrics::WriteScrub(MetricsPage* page) const {
  const store::ScrubCounts counts = parts_.scrub ? parts_.scrub() : store::ScrubCounts();
  page->Counter("datum_scrub_bytes_total", "Bytes of the state's files that the scrub has checked.")
      .Add(static_cast<double>(counts.bytes));
  page->Counter("datum_scrub_damages_total", "How often the scrub has found a damaged file.")
      .Add(static_cast<double>(counts.damages));
  page->Gauge("datum_scrub_last_pass_seconds",
              "When the scrub last finished checking all files, in Unix time. 0 before that.")
      .Add(static_cast<double>(counts.last_pass_ms) / 1000);
}

void ServerMetrics::WriteBackups(MetricsPage* page) const {
  const std::optional<Backups> backups = parts_.backups ? parts_.backups() : std::nullopt;
  MetricsPage::Metric last =
      page->Gauge("datum_backup_last_success_seconds",
                  "The time of the last good backup in `--backup-dir`, in Unix time. 0 if there is "
                  "none.");
  if (backups) last.Add(static_cast<double>(backups->last_success));
  MetricsPage::Metric failures = page->Counter(
      "datum_backup_failures_total", "Attempts to write a backup into `--backup-dir` that failed.");
  if (backups) failures.Add(static_cast<double>(backups->failures));
  MetricsPage::Metric interval = page->Gauge("datum_backup_interval_seconds",
                                             "`--backup-interval`. Only with `--backup-dir`.");
  if (backups) interval.Add(std::chrono::duration<double>(backups->interval).count());
}

void ServerMetrics::WriteIssuers(MetricsPage* page) const {
  const std::vector<Issuer> issuers = parts_.issuers ? parts_.issuers() : std::vector<Issuer>();
  const auto fill = [&](MetricsPage::Metric metric, auto field) {
    for (const Issuer& issuer : issuers) {
      metric.Add(static_cast<double>(issuer.*field), {{"issuer", issuer.name}});
    }
  };
  fill(page->Gauge("datum_oidc_issuer_up", "1 if the last fetch of the issuer's keys succeeded."),
       &Issuer::is_up);
  fill(page->Gauge("datum_oidc_keys", "The issuer's keys that this member accepts."),
       &Issuer::keys);
  fill(page->Counter("datum_oidc_fetch_failures_total", "Failed fetches of the issuer's keys."),
       &Issuer::failures);
}

void ServerMetrics::WriteWatches(MetricsPage* page) const {
  const store::WatchHub::Usage usage =
      parts_.watches == nullptr ? store::WatchHub::Usage() : parts_.watches->usage();
  page->Gauge("etcd_debugging_mvcc_watch_stream_total", "Open watch streams.")
      .Add(static_cast<double>(usage.streams));
  page->Gauge("etcd_debugging_mvcc_watcher_total", "Watchers.")
      .Add(static_cast<double>(usage.watchers));
  page->Gauge("etcd_debugging_mvcc_slow_watcher_total", "Watchers that are catching up from disk.")
      .Add(static_cast<double>(usage.behind));
}

void ServerMetrics::WritePeers(MetricsPage* page) const {
  std::map<uint64_t, std::shared_ptr<const PeerTraffic>> peers;
  if (parts_.peers != nullptr) peers = parts_.peers->traffic();
  const auto write = [&](MetricsPage::Metric metric, const char* label, auto value) {
    for (const auto& [id, traffic] : peers) {
      metric.Add(static_cast<double>(value(id, *traffic)), {{label, base::Hex(id)}});
    }
  };
  write(page->Counter("etcd_network_peer_sent_bytes_total", "The size of messages to the member."),
        "To", [](uint64_t, const PeerTraffic& peer) { return peer.sent_bytes.total(); });
  write(page->Counter("etcd_network_peer_sent_failures_total",
                      "Messages to the member that were dropped, because it was not connected or "
                      "did not read."),
        "To", [](uint64_t, const PeerTraffic& peer) { return peer.sent_failures.total(); });
  write(page->Counter("etcd_network_peer_received_bytes_total",
                      "The size of messages from the member."),
        "From", [](uint64_t, const PeerTraffic& peer) { return peer.received_bytes.total(); });
  write(page->Counter("etcd_network_peer_received_failures_total",
                      "Messages from the member that could not be decoded."),
        "From", [](uint64_t, const PeerTraffic& peer) { return peer.received_failures.total(); });
  MetricsPage::Metric round_trips = page->Histogram("etcd_network_peer_round_trip_time_seconds",
                                                    "The time from a ping to its answer.");
  for (const auto& [id, traffic] : peers) {
    round_trips.Add(traffic->round_trip, kNanosecondsPerSecond, {{"To", base::Hex(id)}});
  }
  MetricsPage::Metric known = page->Gauge("etcd_network_known_peers", "1 for each other member.");
  for (const auto& [id, traffic] : peers) {
    known.Add(1, {{"Local", base::Hex(member_id_)}, {"Remote", base::Hex(id)}});
  }
  MetricsPage::Metric disconnects = page->Counter(
      "etcd_network_disconnected_peers_total", "How often the connection to the member has ended.");
  for (const auto& [id, traffic] : peers) {
    disconnects.Add(static_cast<double>(traffic->disconnects.total()),
                    {{"Local", base::Hex(member_id_)}, {"Remote", base::Hex(id)}});
  }
  MetricsPage::Metric active =
      page->Gauge("etcd_network_active_peers", "1 if this member is connected to the other one.");
  for (const auto& [id, traffic] : peers) {
    active.Add(parts_.peers->ConnectedSince(id).has_value(),
               {{"Local", base::Hex(member_id_)}, {"Remote", base::Hex(id)}});
  }
}

void ServerMetrics::WriteLeases(MetricsPage* page) const {
  const Leases leases = parts_.leases ? parts_.leases() : Leases();
  page->Counter("etcd_debugging_lease_renewed_total",
                "Keep-alives that this member has granted as the leader.")
      .Add(static_cast<double>(leases.renewed));
  page->Counter("etcd_debugging_server_lease_expired_total",
                "Leases that have expired while this member was the leader.")
      .Add(static_cast<double>(leases.expired));
  page->Histogram("etcd_debugging_lease_ttl_total", "The TTLs of granted leases, in seconds.")
      .Add(lease_ttls_, /*divisor=*/1);
}

void ServerMetrics::WriteLimits(MetricsPage* page) const {
  const std::vector<store::LimitState> limits =
      parts_.state == nullptr ? std::vector<store::LimitState>() : parts_.state->limits();
  MetricsPage::Metric keys = page->Gauge("datum_limit_keys", "The keys that count for the limit.");
  for (const store::LimitState& limit : limits) {
    if (!store::HasCount(limit.limit())) continue;
    keys.Add(static_cast<double>(limit.keys()), {{"limit", limit.limit().name()}});
  }
  MetricsPage::Metric bytes =
      page->Gauge("datum_limit_bytes", "The size of the keys and values that count for the limit.");
  for (const store::LimitState& limit : limits) {
    if (!store::HasCount(limit.limit())) continue;
    bytes.Add(static_cast<double>(limit.bytes() + limit.retained_bytes()),
              {{"limit", limit.limit().name()}});
  }
  std::map<std::string, uint64_t> refused;
  if (parts_.machine != nullptr) refused = parts_.machine->limits().refusals();
  if (parts_.refused_requests) {
    for (const auto& [name, count] : parts_.refused_requests()) refused[name] += count;
  }
  MetricsPage::Metric refusals = page->Counter(
      "datum_limit_refusals_total", "Requests that this member has refused because of the limit.");
  for (const auto& [name, count] : refused) {
    refusals.Add(static_cast<double>(count), {{"limit", name}});
  }
}

void ServerMetrics::WriteCompactions(MetricsPage* page) const {
  page->Gauge("etcd_debugging_mvcc_db_compaction_last",
              "The time of the last compaction, in Unix time. 0 if there was none since the start.")
      .Add(static_cast<double>(last_compaction_));
  page->Gauge("etcd_disk_defrag_inflight", "Always 0, because Datum needs no defragmentation.")
      .Add(0);
}

void ServerMetrics::WriteHealth(MetricsPage* page) const {
  page->Counter("etcd_server_health_success", "Requests for /health that found no problem.")
      .Add(parts_.health == nullptr ? 0 : static_cast<double>(parts_.health->successes()));
  page->Counter("etcd_server_health_failures", "Requests for /health that found a problem.")
      .Add(parts_.health == nullptr ? 0 : static_cast<double>(parts_.health->failures()));
  std::vector<HealthHandlers::CheckResults> checks;
  if (parts_.health != nullptr) checks = parts_.health->check_results();
  MetricsPage::Metric last = page->Gauge("etcd_server_healthcheck",
                                         "1 if the last run of this check has found no problem.");
  for (const auto& check : checks) {
    if (check.passed) last.Add(*check.passed, {{"type", check.type}, {"name", check.name}});
  }
  MetricsPage::Metric runs =
      page->Counter("etcd_server_healthchecks_total", "Runs of the checks of /livez and /readyz.");
  for (const auto& check : checks) {
    const auto add = [&](const char* status, uint64_t count) {
      runs.Add(static_cast<double>(count),
               {{"type", check.type}, {"name", check.name}, {"status", status}});
    };
    add("success", check.successes);
    add("error", check.failures);
  }
}

void ServerMetrics::WriteResources(MetricsPage* page) const {
  const std::vector<Memory> memories = parts_.memories ? parts_.memories() : std::vector<Memory>();
  MetricsPage::Metric used = page->Gauge("datum_memory_used_bytes", "Used memory, by use.");
  for (const Memory& memory : memories) {
    used.Add(static_cast<double>(memory.bytes), {{"use", memory.use}});
  }
  MetricsPage::Metric limit = page->Gauge("datum_memory_limit_bytes", "The limit for each use.");
  for (const Memory& memory : memories) {
    limit.Add(static_cast<double>(memory.bytes_max), {{"use", memory.use}});
  }
  MetricsPage::Metric connections =
      page->Gauge("datum_connections", "Open connections of clients and of other members.");
  if (parts_.connections) {
    for (const Connections& port : parts_.connections()) {
      connections.Add(port.open, {{"port", port.port}});
    }
  }
  const std::optional<int64_t> expiry =
      parts_.certificate_expiry ? parts_.certificate_expiry() : std::nullopt;
  MetricsPage::Metric certificate =
      page->Gauge("datum_certificate_expiry_seconds",
                  "When the first of the server's certificates expires, in Unix time.");
  if (expiry) certificate.Add(static_cast<double>(*expiry));
}

}  // namespace server
