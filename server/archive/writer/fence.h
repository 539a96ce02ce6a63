// SPDX-License-Identifier: Apache-2.0
//
// fence.h: raises and lifts the fence, which makes all members refuse writes.
//
// Threads: any that may wait.

#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/archive/role.h"
#include "server/replica/gate.h"

namespace server::archive {

// Returns when this member has applied the change. Errors: FailedPrecondition if the cluster's
// format has no fence; those of a write.
absl::Status SetFence(const Gate& gate, bool fenced);

// Implements Source::mark_log. It works in each format, also behind a fence. Errors: those of a
// write.
absl::Status MarkLog(const Gate& gate);

// The role of a member without --archive-url.
class NoArchive final : public Role {
 public:
  // Both must outlive this object.
  NoArchive(const Gate* gate, const State* state) : gate_(gate), state_(state) {}

  void Start() override {}
  void Stop() override {}
  StatusResponse Status() const override;
  absl::Status BackUp() override;
  absl::StatusOr<SwitchResponse> HandOver() override;
  // If forced, it lifts the fence.
  absl::StatusOr<SwitchResponse> Claim(bool force) override;

 private:
  const Gate* const gate_;
  const State* const state_;
};

}  // namespace server::archive
