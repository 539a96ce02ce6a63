// SPDX-License-Identifier: Apache-2.0
//
// edits.h: turns an Apply into a Txn, so that it has a Txn's rights, limits and atomicity. These
// are pure functions.

#pragma once

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/configuration.pb.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/methods/request_keys.h"
#include "store/kv/view.h"

namespace server {

// Moves the values out of `request`. One key and its value may have `put_bytes_max`.
// Errors: InvalidArgument, which names the limit or the key.
absl::StatusOr<etcdserverpb::InternalRaftRequest> CommandOf(datum::config::ApplyRequest* request,
                                                            size_t put_bytes_max);

absl::Status CheckWait(const datum::config::Wait& wait);

// The reverse of CommandOf, for a Txn without leases.
datum::config::ApplyRequest RequestOfPlan(etcdserverpb::TxnRequest plan);

inline bool ChangesKey(const datum::config::Edit& edit) {
  return edit.action() == datum::config::Edit::PUT ||
         (edit.action() == datum::config::Edit::DELETE && edit.mod_revision() != 0);
}

void KeysOfApply(const datum::config::ApplyRequest& request, RequestKeys* keys);

// Names the keys for which the compares of `request` fail in `view`. Errors: those of a read.
absl::StatusOr<std::string> ChangedKeysIn(const store::View& view,
                                          const datum::config::ApplyRequest& request);
// Returns Aborted with these keys, or the error of a read.
absl::Status ConflictIn(const store::View& view, const datum::config::ApplyRequest& request);

}  // namespace server
