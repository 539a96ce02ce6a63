// SPDX-License-Identifier: Apache-2.0
//
// txn.h: chooses the branches of a Txn and checks its operations before any of them runs.
//
// First all compares, also those of nested Txns, are evaluated on the state before the Txn. Then
// all operations on the chosen branches are checked. Only then does the first operation run.

#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/lease.h"
#include "store/versions/key_space.h"
#include "store/versions/trims.h"

namespace store {

// For each Txn on the chosen branches, in the order of execution: whether its compares succeeded.
using Branches = std::vector<bool>;

// Errors: those of reading the keys.
absl::StatusOr<Branches> ChooseBranches(const etcdserverpb::TxnRequest& txn, const KeySpace& keys);

// The state before the Txn, against which operations are checked.
struct CheckScope {
  const KeySpace* keys = nullptr;
  int64_t revision = 0;
  int64_t compact_revision = 0;
  // Null if writes are not allowed.
  const LeaseTable* leases = nullptr;
  const Trims* trims = nullptr;

  int64_t CompactRevisionOf(const etcdserverpb::RangeRequest& read) const {
    return std::max(compact_revision, TrimmedTo(*trims, KeyRangeOf(read.key(), read.range_end())));
  }
};

// Errors: kKeyNotFound, kLeaseNotFound, and those of reading the keys.
absl::Status CheckPut(const etcdserverpb::PutRequest& put, const CheckScope& scope);

// Errors: those of the operations on the chosen branches, in their order; kKeyNotFound for an
//         operation without a request, as in etcd; InvalidArgument for a write where writes are not
//         allowed.
absl::Status CheckTxn(const etcdserverpb::TxnRequest& txn, const Branches& branches,
                      const CheckScope& scope);

// True if any branch has a put, chosen or not.
bool HasPut(
    const etcdserverpb::TxnRequest& txn,
    absl::FunctionRef<bool(const etcdserverpb::PutRequest&)> counts = [](const auto&) {
      return true;
    });

// The operations of one branch.
inline const google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>& OperationsOf(
    const etcdserverpb::TxnRequest& txn, bool succeeded) {
  return succeeded ? txn.success() : txn.failure();
}

}  // namespace store
