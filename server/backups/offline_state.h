// SPDX-License-Identifier: Apache-2.0
//
// offline_state.h: opens a state and applies entries to it, without a Raft node.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/kv_machine.h"

namespace server {

// These run on a host that is sized for one member, so their caches and buffers are small.
// Errors: those of RocksEngine::Open and KvMachine::Open.
absl::StatusOr<std::unique_ptr<store::Engine>> OpenOfflineEngine(const std::string& directory);
absl::StatusOr<std::unique_ptr<store::KvMachine>> OpenOfflineState(const std::string& directory);

// Ends early when the state has `revision_max`, or is lost. Returns the number of applied entries.
size_t ApplyEntries(std::span<const raft::EntryRef> entries, store::KvMachine* machine,
                    int64_t revision_max = INT64_MAX);

// Does a member's background work. Without it, a long log would fill the disk.
// Errors: those of KvMachine::CompactStep.
absl::Status TidyOfflineState(store::KvMachine* machine);

}  // namespace server
