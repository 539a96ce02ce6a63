// SPDX-License-Identifier: Apache-2.0
//
// trimmer.h: trims the history of the busiest services and configurations before it fills the
// quota.
//
// Each member that serves Nacos's clients does this, because the leader may not. Apply takes only
// the first of two trims. Threads: one of its own.

#pragma once

#include <cstdint>
#include <functional>
#include <span>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/batch_queue.h"
#include "base/named_thread.h"
#include "proto/configuration.pb.h"
#include "server/features/nacos/client.h"
#include "server/replica/gate.h"
#include "store/engine/engine.h"

namespace nacos {

// Nacos's 30 days of history for configurations. The rule yields to trims.
datum::config::RetentionRule DefaultRule();

class Trimmer {
 public:
  struct Options {
    int64_t quota_bytes = 0;
    bool has_auto_compaction = false;
  };

  // The pointers must outlive this object.
  Trimmer(const Backend* backend, const server::Gate* gate, const server::State* state,
          const Options& options);
  ~Trimmer();

  // For the apply thread.
  void OnCommit(std::span<const store::WriteOperation> batch);

  // Runs `write` at once or, in a nearly full store, on the thread once the trims have caught up.
  // So busy clients wait, and raise no NOSPACE alarm. Their memory claims bound the queue.
  void AwaitRoom(std::function<void()> write);

  // Does not wait, because the thread may wait for the node.
  void Stop() { wakes_.Close(); }
  void Join() { thread_.Join(); }

 private:
  void Run();
  bool IsNearlyFull() const { return state_.size_bytes() > options_.quota_bytes / 8 * 7; }
  // True if space is being freed.
  absl::StatusOr<bool> TrimIfDue(const store::View& view);
  absl::Status CompactAll(const store::View& view) const;

  const Backend& backend_;
  const server::Gate& gate_;
  const server::State& state_;
  const Options options_;
  // Used by the apply thread only.
  int64_t bytes_since_wake_ = 0;
  // The store's lowest size since the last scan that found too little to trim.
  int64_t looked_at_bytes_ = 0;
  base::TimePoint looks_again_at_{};
  base::Format format_ = 0;
  // Writes that wait. An empty function only wakes the thread.
  base::BatchQueue<std::function<void()>> wakes_;
  base::NamedThread thread_;
};

}  // namespace nacos
