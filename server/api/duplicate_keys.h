// SPDX-License-Identifier: Apache-2.0
//
// duplicate_keys.h: etcd's rule against a Txn that writes a key twice.
//
// The writes of a list of operations are checked in this order: its own deletes, then its nested
// Txns, then its own puts. A put is refused if its key was put or deleted before, unless that
// happened in the other branch of a Txn. A delete is never refused. So a nested Txn may delete a
// key that an earlier one has put, and the key then changes twice in one revision.

#pragma once

#include "proto/etcd/rpc.pb.h"

namespace server {

// The time does not grow with the depth of the Txn: it is O(n log² n) for n operations.
bool HasDuplicateKey(const etcdserverpb::TxnRequest& txn);

}  // namespace server
