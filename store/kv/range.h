// SPDX-License-Identifier: Apache-2.0
//
// range.h: etcd's Range request with all its options.
//
// Threads: those of the KeySpace.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/format/datum.h"
#include "store/format/key_value.h"
#include "store/kv/answer_budget.h"
#include "store/versions/key_space.h"

namespace store {

// Returns kCompacted or kFutureRevision if a Range must not read at `revision`. Zero and negative
// revisions mean the newest state and are always allowed.
absl::Status CheckReadRevision(int64_t revision, int64_t current_revision,
                               int64_t compact_revision);
// The same for a Range inside a Txn. Here only 0 is always allowed, as in etcd.
absl::Status CheckTxnReadRevision(int64_t revision, int64_t current_revision,
                                  int64_t compact_revision);

// Fills in everything except the header. If the budget is exceeded, it stops and returns OK, and
// the response must not be used. Requires: the request's revision was checked.
absl::Status ReadRange(const KeySpace& keys, const etcdserverpb::RangeRequest& request,
                       AnswerBudget* budget, etcdserverpb::RangeResponse* response);
// The same, but asks `grows` before it keeps many datums. Returns false if that refuses.
absl::StatusOr<bool> ReadRange(const KeySpace& keys, const etcdserverpb::RangeRequest& request,
                               Grows grows, AnswerBudget* budget,
                               etcdserverpb::RangeResponse* response);

// The size of a KeyValue in the budget.
uint64_t AnswerBytes(const mvccpb::KeyValue& kv);

}  // namespace store
