// SPDX-License-Identifier: Apache-2.0
//
// compare.h: evaluates the compares of a Txn.
//
// Threads: those of the KeySpace. Errors: those of reading the keys.

#pragma once

#include <span>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/versions/key_space.h"

namespace store {

// True if the compare holds for each key in its range.
absl::StatusOr<bool> Holds(const etcdserverpb::Compare& compare, const KeySpace& keys);

// The same for many compares. It reads each key at most once, however many of the ranges have it.
// Requires: none of the compares is for a single key.
absl::StatusOr<std::vector<bool>> WhichHold(std::span<const etcdserverpb::Compare* const> compares,
                                            const KeySpace& keys);

}  // namespace store
