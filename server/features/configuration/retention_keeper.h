// SPDX-License-Identifier: Apache-2.0
//
// retention_keeper.h: on the leader, runs passes that copy and drop the old versions that retention
// rules keep, and publishes their steps one after another (store/history/retention_pass.h).
//
// A pass is due after a change of the rules, after a compaction or trim, as versions grow old, and
// when a limit of bytes needs a new count.
//
// Threads: Step from one.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "base/time.h"
#include "server/replica/gate.h"
#include "server/replica/quota.h"
#include "server/replica/replica.h"
#include "store/history/retention_pass.h"

namespace server {

class RetentionKeeper {
 public:
  // All must outlive this object.
  RetentionKeeper(const Gate* gate, const State* state, const Quota* quota)
      : gate_(gate), state_(state), quota_(quota) {}

  // Returns the pause before the next call.
  base::Duration Step();

 private:
  enum class PublishState { kNone, kPending, kFailed };

  // Goes on with the pass, or begins one if that is due.
  absl::Status Advance(const std::shared_ptr<const store::View>& view, raft::Term term);
  absl::Status PublishStep(datum::retention::Step step);
  // True if limits of bytes, or the history that they count, have changed since the last call.
  bool NeedsRecount(const store::View& view, base::TimePoint now);
  void Finish();

  const Gate* const gate_;
  const State* const state_;
  const Quota* const quota_;
  // Shared with the callback of the publish, which may outlive this object.
  const std::shared_ptr<std::atomic<PublishState>> publish_state_ =
      std::make_shared<std::atomic<PublishState>>(PublishState::kNone);
  std::optional<store::RetentionPass> pass_;
  raft::Term term_;
  base::TimePoint began_;
  // The compact revision and the edition of the trims of the last whole pass.
  int64_t passed_compaction_ = 0;
  int64_t passed_trims_ = 0;
  // Only a change of the rules begins a pass before retry_at_ or rested_at_.
  int64_t tried_edition_ = 0;
  base::TimePoint retry_at_ = base::TimePoint::min();
  base::TimePoint rested_at_ = base::TimePoint::min();
  base::TimePoint ages_due_ = base::TimePoint::min();
  // What NeedsRecount has last seen, and when it looks again.
  std::string counted_;
  base::TimePoint recount_due_ = base::TimePoint::min();
};

}  // namespace server
