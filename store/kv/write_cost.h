// SPDX-License-Identifier: Apache-2.0
//
// write_cost.h: about what a request adds to the size of the store.
//
// That can be many times the size of the request: each put stores its user, a rule copies it, and
// it may keep a large value that it does not send. Deletes are left out, because they must work in
// a full store.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/kv/view.h"

namespace store {

// An upper bound that needs no state. `value_bytes_max` is the size of the largest stored value.
uint64_t WriteCostAtMost(const etcdserverpb::InternalRaftRequest& request,
                         uint64_t value_bytes_max);

// Errors: those of the engine's reads.
absl::StatusOr<uint64_t> WriteCost(const etcdserverpb::InternalRaftRequest& request,
                                   std::string_view user, const View& view);

}  // namespace store
