// SPDX-License-Identifier: Apache-2.0
//
// approved_write.h: what an approval would write, for the checks in front of the log.
//
// Threads: any but the event loops.

#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/replica/quota.h"

namespace server::policy {

// The command with the values of the proposal `id`. Nothing if the proposal is not open, or if the
// approver may not approve it: apply then gives the answer.
// Errors: those of the view's reads; kNoSpace if the write does not fit into the quota.
absl::StatusOr<std::optional<etcdserverpb::InternalRaftRequest>> ApprovedWrite(
    const store::View& view, int64_t id, const store::Access& approver, const Quota& quota);

}  // namespace server::policy
