// SPDX-License-Identifier: Apache-2.0
//
// edits.h: turns an Apply into a Txn, so that it has a Txn's rights, limits and atomicity. These
// are pure functions.

#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/configuration.pb.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/kv/view.h"

namespace server {

// Moves the values out of `request`. One key and its value may have `put_bytes_max`.
// Errors: InvalidArgument, which names the limit or the key.
absl::StatusOr<etcdserverpb::InternalRaftRequest> CommandOf(datum::config::ApplyRequest* request,
                                                            size_t put_bytes_max);

// Returns Aborted with the keys for which the compares of `request` fail in `view`, or the error of
// a read.
absl::Status ConflictIn(const store::View& view, const datum::config::ApplyRequest& request);

}  // namespace server
