// SPDX-License-Identifier: Apache-2.0
//
// state_options.h: opens a state with the memory that the flags give it.

#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "raft/node/log_barrier.h"
#include "server/config/config.h"
#include "store/engine/engine.h"
#include "store/kv_machine.h"

namespace server {

// Errors: those of RocksEngine::Open.
absl::StatusOr<std::unique_ptr<store::Engine>> OpenStateEngine(
    const Config& config, const std::string& path, const raft::LogBarrier* log = nullptr);

// Without the ids of the cluster and the member.
store::KvMachineOptions MachineOptionsOf(const Config& config);

}  // namespace server
