// SPDX-License-Identifier: Apache-2.0
//
// node_metrics.h: measures the Raft node of this member from outside, at its ports.
//
//   NodeMetrics metrics(&clock);
//   raft::Node node(options, start, metrics.Measure({&clock, &log, ...}), on_status);
//   Gate gate(options, metrics.Measure(&replica), &clock);
//
// The node and the simulator do not know this file. So measuring cannot change what a node does.
//
// The stages of writes are measured for at most one write per millisecond.
//
// Threads: any, except for both functions Measure. They must be called before the node starts.

#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/job_pace.h"
#include "base/metrics.h"
#include "base/time.h"
#include "raft/node/node.h"
#include "raft/node/ports.h"
#include "server/metrics/page.h"
#include "server/metrics/write_stages.h"
#include "server/replica/replica.h"

namespace server {

class NodeMetrics final : public raft::NodeObserver {
 public:
  // `clock` must outlive this object.
  explicit NodeMetrics(const base::Clock* clock);
  ~NodeMetrics() override;

  // Returns ports that measure and then do the same as `ports`. This object must outlive the node.
  raft::NodePorts Measure(const raft::NodePorts& ports);
  // Returns a replica that measures the requests of clients.
  Replica* Measure(Replica* replica);
  // Must be called for each change of the node's status.
  void OnStatus(const raft::NodeStatus& status);

  const WriteStages& write_stages() const { return write_stages_; }
  // It knows how long the writes and linearizable reads of clients take.
  base::JobPace* pace() { return &pace_; }

  void WriteTo(MetricsPage* page) const;

 private:
  class Log;
  class Machine;
  class Snapshots;
  class Requests;

  struct Operation {
    std::string name;
    base::Histogram succeeded{std::chrono::microseconds(100), 20};
    base::Histogram failed{std::chrono::microseconds(100), 20};
  };
  struct SnapshotsTo {
    uint64_t sent = 0;
    uint64_t failed = 0;
    int sending = 0;
    base::Histogram duration{std::chrono::milliseconds(100), 10};
  };

  void OnLateLeader() override { late_leader_.Add(); }
  // Adds the stages of this write to the histograms, unless another one was added just before.
  void SampleStages(raft::Index entry, base::TimePoint began, base::TimePoint now);
  // Null for an entry that no client has written.
  Operation* OperationOf(const raft::Entry& entry) const;
  void WriteProposals(MetricsPage* page) const;
  void WriteLog(MetricsPage* page) const;
  void WriteApply(MetricsPage* page) const;
  void WriteSnapshots(MetricsPage* page) const;

  const base::Clock* const clock_;
  std::unique_ptr<Log> log_;
  std::unique_ptr<Machine> machine_;
  std::unique_ptr<Snapshots> snapshots_;
  std::unique_ptr<Requests> requests_;

  // Requests of clients.
  base::JobPace pace_;
  base::Counter writes_begun_;
  base::Counter writes_ended_;
  base::Counter writes_failed_;
  base::Counter reads_failed_;
  base::Counter reads_slow_;
  base::Histogram read_duration_{std::chrono::microseconds(100), 18};
  base::Counter late_leader_;
  base::Counter leader_changes_;
  std::atomic<uint64_t> last_leader_{0};

  // The Raft log.
  base::Histogram log_write_duration_{std::chrono::milliseconds(1), 14};
  base::Histogram log_sync_duration_{std::chrono::milliseconds(1), 14};
  base::Histogram entries_per_sync_{uint64_t{1}, 14};
  base::Counter log_bytes_;

  // Applied entries.
  base::Counter slow_batches_;
  std::atomic<int> installing_{0};
  // The key is the number of the request's field in InternalRaftRequest.
  std::map<uint32_t, std::unique_ptr<Operation>> operations_;

  WriteStages write_stages_;
  base::Histogram stages_[WriteStages::kStages];
  std::atomic<base::TimePoint> next_sample_{};

  mutable std::mutex mutex_;
  // Guarded by mutex_.
  std::map<raft::NodeId, SnapshotsTo> snapshots_to_;
};

}  // namespace server
