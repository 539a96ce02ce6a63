// SPDX-License-Identifier: Apache-2.0
//
// txn_encoder.h: runs a Txn that only reads, and encodes its response as range_encoder.h does.
//
// Threads: those of the KeySpace.

#pragma once

#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/answer_budget.h"
#include "store/kv/range_encoder.h"
#include "store/kv/txn.h"
#include "store/versions/key_space.h"

namespace store {

// Returns false if `grows` returned false. `pieces` must not be used then, or if the budget is
// exceeded. Requires: `branches` was chosen for `request`, and CheckTxn passed without writes.
absl::StatusOr<bool> EncodeTxn(const KeySpace& keys, const etcdserverpb::TxnRequest& request,
                               const Branches& branches, const etcdserverpb::ResponseHeader& header,
                               Grows grows, AnswerBudget* budget, Pieces* pieces);

}  // namespace store
