// SPDX-License-Identifier: Apache-2.0
//
// ancestry_change.h: reads and changes a running cluster's ancestry (store/ancestry/ancestry.h).
//
// Threads: any that may wait.

#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "store/ancestry/ancestry.h"

namespace server {

// Errors: Unavailable if the state is lost.
absl::StatusOr<store::Ancestry> AppliedAncestry(const State& state, uint64_t cluster_id);

// Returns when the applied record has an id, and `change` leaves it as it is. Does nothing before
// the cluster has the format. Errors: those of a write.
absl::Status ChangeAncestry(const Gate& gate, const State& state,
                            absl::FunctionRef<void(store::Ancestry*)> change);

// Publishes a command of the server itself, and returns when this member has applied it.
// Errors: those of a write.
absl::Status PublishAsServer(const Gate& gate, etcdserverpb::InternalRaftRequest command);

}  // namespace server
