// SPDX-License-Identifier: Apache-2.0
//
// limit_check.h: refuses a request that would exceed a limit of keys or bytes, before it writes
// anything.
//
// What counts is the sum of all changes of the request. So a Txn can make room for its own puts.
//
// Threads: the apply thread. Create an object for each request.
// Errors:  kLimitReached, and those of the engine's reads.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/change_writer.h"
#include "store/kv/emptied_ranges.h"
#include "store/kv/limit_table.h"
#include "store/kv/txn.h"
#include "store/versions/key_space.h"

namespace store {

class LimitCheck {
 public:
  // All must outlive this. `writer` and `keys` read the state before the request. `told` is that of
  // LimitTable::Check.
  LimitCheck(LimitTable* limits, const ChangeWriter* writer, const KeySpace* keys,
             std::string_view user, bool told)
      : limits_(limits), writer_(writer), keys_(keys), user_(user), told_(told) {}

  absl::Status Check(const etcdserverpb::PutRequest& put);
  // Requires: `branches` was chosen for `txn`, and CheckTxn passed.
  absl::Status Check(const etcdserverpb::TxnRequest& txn, const Branches& branches);

 private:
  absl::Status Add(const etcdserverpb::PutRequest& put);
  absl::Status Add(const etcdserverpb::DeleteRangeRequest& request);
  absl::Status Add(const etcdserverpb::TxnRequest& txn, const Branches& branches);
  // Reads the present datum of the key, which no longer counts.
  absl::Status Replace(std::string_view key, ChangeKind change, Prior* prior);

  LimitTable* const limits_;
  const ChangeWriter* const writer_;
  const KeySpace* const keys_;
  const std::string_view user_;
  const bool told_;
  LimitTable::Uses growth_;
  size_t next_branch_ = 0;
  // Keys whose present datum no longer counts. A Txn may change a key several times.
  absl::flat_hash_set<std::string> replaced_;
  // The same for ranges, which may have too many keys to list.
  EmptiedRanges emptied_;
};

}  // namespace store
