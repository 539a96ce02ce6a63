// SPDX-License-Identifier: Apache-2.0
//
// undo.h: recognises the plan that takes a written rollout back. Such a plan only restores what the
// applications had before, so it needs no bake time. The rollout's record has the plan's digest, so
// a compaction changes nothing.
//
// Threads: any. Errors: those of the reads.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "store/policy/policy_state.h"
#include "store/versions/key_space.h"

namespace store {

// Requires: `plan` is written next.
absl::StatusOr<std::string> DigestOfUndo(const etcdserverpb::TxnRequest& plan,
                                         const KeySpace& keys);

// The rollout that `txn` takes back exactly, while its keys have the values that it wrote.
// Otherwise 0.
absl::StatusOr<int64_t> FindUndone(const etcdserverpb::TxnRequest& txn, const KeySpace& keys,
                                   const PolicyState& state);

}  // namespace store
