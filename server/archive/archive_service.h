// SPDX-License-Identifier: Apache-2.0
//
// archive_service.h: the service datum.archive.Archive.
//
// Threads: any.

#pragma once

#include <functional>
#include <utility>

#include "absl/status/statusor.h"
#include "server/archive/role.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"

namespace server::archive {

class ArchiveService {
 public:
  // Runs a job that may wait. Returns false if too many jobs are queued.
  using RunLong = std::function<bool(std::function<void()>)>;

  // All must outlive this object.
  ArchiveService(const Gate* gate, const State* state, Role* role, RunLong run_long)
      : gate_(gate), state_(state), role_(role), run_long_(std::move(run_long)) {}

  void Register(MethodRegistry* registry) const;

 private:
  StatusResponse StatusFor(const rpc::Call& call) const;
  void Switch(const std::function<absl::StatusOr<SwitchResponse>()>& work,
              const rpc::UnaryDone& done) const;

  const Gate* const gate_;
  const State* const state_;
  Role* const role_;
  const RunLong run_long_;
};

}  // namespace server::archive
