// SPDX-License-Identifier: Apache-2.0
//
// server_metrics.h: all metrics of a member, and the page that shows them.
//
// Most names are etcd's, so that its dashboards and alerts work. The names of Datum's own metrics
// begin with "datum_". docs/operations/metrics.md lists all.
//
// Frequent events are counted when they happen. Other values are read from the parts of the server
// when the page is requested.
//
// Threads: any, after Serve.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "base/time.h"
#include "proto/archive.pb.h"
#include "rpc/http_handler.h"
#include "server/http/health.h"
#include "server/members/peer_transport.h"
#include "server/metrics/call_metrics.h"
#include "server/metrics/node_metrics.h"
#include "server/metrics/page.h"
#include "server/metrics/received_snapshots.h"
#include "server/replica/replica.h"
#include "store/format/applied_record.h"
#include "store/kv_machine.h"
#include "store/scrub.h"
#include "store/watch/watch_hub.h"

namespace server {

class ServerMetrics {
 public:
  // A limited memory, for example that of answers.
  struct Memory {
    std::string use;
    uint64_t bytes = 0;
    uint64_t bytes_max = 0;
  };
  struct Connections {
    std::string port;
    int open = 0;
  };
  // What this member has done while it was the leader.
  struct Leases {
    uint64_t renewed = 0;
    uint64_t expired = 0;
  };
  // The backups that the member writes by itself.
  struct Backups {
    // In Unix time. 0 if there is none.
    int64_t last_success = 0;
    uint64_t failures = 0;
    base::Duration interval{};
  };
  // An issuer of single sign-on.
  struct Issuer {
    std::string name;
    bool is_up = false;
    size_t keys = 0;
    uint64_t failures = 0;
  };
  // The sources of the values that are read when the page is requested. All must outlive this
  // object. Null pointers and empty functions leave out their metrics. The functions must not
  // block.
  struct Parts {
    const Replica* replica = nullptr;
    const State* state = nullptr;
    const store::KvMachine* machine = nullptr;
    const store::WatchHub* watches = nullptr;
    const PeerTransport* peers = nullptr;
    uint64_t quota_bytes = 0;
    std::function<std::vector<Memory>()> memories;
    std::function<std::vector<Connections>()> connections;
    std::function<std::vector<store::PrefixSize>()> prefixes;
    std::function<store::ScrubCounts()> scrub;
    const HealthHandlers* health = nullptr;
    // When the first of the server's certificates expires, in Unix time. Empty without TLS.
    std::function<std::optional<int64_t>()> certificate_expiry;
    std::function<Leases()> leases;
    // Requests above a limit of requests a second, by the name of the limit.
    std::function<std::map<std::string, uint64_t>()> refused_requests;
    // Empty without --backup-dir.
    std::function<std::optional<Backups>()> backups;
    std::function<datum::archive::StatusResponse()> archive;
    std::function<std::vector<Issuer>()> issuers;
    // This member or one of its peers does not serve, because their histories differ.
    std::function<bool()> history_conflict;
    std::function<void(MetricsPage*)> write_features;
  };

  struct Options {
    uint64_t member_id = 0;
    // --metrics=extensive.
    bool extensive = false;
    // Requests that take this long are logged (slow_calls.h).
    base::Duration slow_request = std::chrono::milliseconds(300);
  };
  // `clock` must outlive this object.
  ServerMetrics(const Options& options, const base::Clock* clock);

  // Measure the node and the RPCs through these.
  NodeMetrics& node() { return node_; }
  CallMetrics& calls() { return calls_; }
  ReceivedSnapshots& received_snapshots() { return received_snapshots_; }
  // Measures the writes of the state. Must be called before the node starts.
  void Measure(store::KvMachine* machine) { machine->set_write_duration(&clock_, &state_write_); }
  // Counts changed keys, leases and compactions. Must be called for each batch that was applied.
  void OnCommit(std::span<const store::WriteOperation> batch, const store::AppliedRecord& numbers);

  // From now on, the page also has the metrics of these parts.
  void Serve(Parts parts) { parts_ = std::move(parts); }

  MetricsPage Page() const;
  // Serves the page, at /metrics.
  rpc::HttpHandler Handler() const;

 private:
  void WriteNode(MetricsPage* page) const;
  void WriteState(MetricsPage* page) const;
  void WriteCache(MetricsPage* page) const;
  void WriteScrub(MetricsPage* page) const;
  void WriteBackups(MetricsPage* page) const;
  void WriteIssuers(MetricsPage* page) const;
  void WriteWatches(MetricsPage* page) const;
  void WritePeers(MetricsPage* page) const;
  void WriteHealth(MetricsPage* page) const;
  void WriteLeases(MetricsPage* page) const;
  void WriteLimits(MetricsPage* page) const;
  void WriteCompactions(MetricsPage* page) const;
  void WriteResources(MetricsPage* page) const;

  const uint64_t member_id_;
  const base::Clock& clock_;
  NodeMetrics node_;
  SlowCalls slow_calls_;
  CallMetrics calls_;
  ReceivedSnapshots received_snapshots_;
  base::Histogram state_write_{std::chrono::milliseconds(1), 14};
  base::Counter puts_;
  base::Counter put_bytes_;
  base::Counter deletes_;
  // In seconds.
  base::Histogram lease_ttls_{uint64_t{1}, 24};
  // The compact revision after the last batch. Used by the apply thread only.
  std::optional<int64_t> compact_revision_;
  // In Unix time. 0 if there was no compaction since the start.
  std::atomic<int64_t> last_compaction_{0};
  Parts parts_;
};

}  // namespace server
