// SPDX-License-Identifier: Apache-2.0
//
// retention_keeper.h: on the leader, runs passes over the retained history, and proposes their
// steps one after another (store/history/retention_pass.h).
//
// A pass is due after a change of the rules, after a compaction, and as versions grow old.
//
// Threads: Step from one.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "base/time.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "store/history/retention_pass.h"

namespace server {

class RetentionKeeper {
 public:
  // Both must outlive this object.
  RetentionKeeper(const Gate* gate, const State* state, uint64_t quota_bytes)
      : gate_(gate), state_(state), quota_bytes_(quota_bytes) {}

  // Returns the pause before the next call.
  base::Duration Step();

 private:
  enum class Proposal { kNone, kPending, kFailed };

  // Goes on with the pass, or begins one if that is due.
  absl::Status Advance(const std::shared_ptr<const store::View>& view, raft::Term term);
  absl::Status Propose(datum::retention::Step step);
  void Finish();

  const Gate* const gate_;
  const State* const state_;
  const uint64_t quota_bytes_;
  // Shared with the callback of the proposal, which may outlive this object.
  const std::shared_ptr<std::atomic<Proposal>> proposal_ =
      std::make_shared<std::atomic<Proposal>>(Proposal::kNone);
  std::optional<store::RetentionPass> pass_;
  raft::Term term_;
  base::TimePoint began_;
  // The compact revision of the last whole pass.
  int64_t passed_compaction_ = 0;
  // No pass begins before retry_at_. Only a change of the rules begins one before rested_at_.
  base::TimePoint retry_at_ = base::TimePoint::min();
  base::TimePoint rested_at_ = base::TimePoint::min();
  base::TimePoint ages_due_ = base::TimePoint::min();
};

}  // namespace server
