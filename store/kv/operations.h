// SPDX-License-Identifier: Apache-2.0
//
// operations.h: executes Range, Put, DeleteRange and Txn requests that were checked.
//
// A response may be null if no client waits for it. Then no data is read for the response. Reading
// also stops when the budget is exceeded. The response is then incomplete and must not be used. The
// writes are the same in all cases.
// Threads: those of the readers and the writer.
// Errors:  those of the reads. After an error, the pending writes must not be used.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/answer_budget.h"
#include "store/kv/change_writer.h"
#include "store/kv/emptied_ranges.h"
#include "store/kv/txn.h"
#include "store/versions/key_space.h"

namespace store {

// The limit on the work of the Ranges in a Txn with writes. It takes some seconds.
inline constexpr int64_t kTxnStepsMax = 10'000'000;

class Operations {
 public:
  // `keys` must also see the writer's pending changes.
  Operations(const KeySpace* keys, AnswerBudget* budget, ChangeWriter* writer)
      : keys_(keys), budget_(budget), writer_(writer) {}

  // Must be called before each request.
  void Reset();
  // True if the budget is exceeded because the Ranges have taken too long.
  bool took_too_long() const { return took_too_long_; }

  absl::Status Range(const etcdserverpb::RangeRequest& request,
                     etcdserverpb::RangeResponse* response);
  absl::Status Put(const etcdserverpb::PutRequest& request, etcdserverpb::PutResponse* response);
  absl::Status DeleteRange(const etcdserverpb::DeleteRangeRequest& request,
                           etcdserverpb::DeleteRangeResponse* response);
  // Requires: `branches` was chosen for `request`, and CheckTxn passed.
  absl::Status Txn(const etcdserverpb::TxnRequest& request, const Branches& branches,
                   etcdserverpb::TxnResponse* response);

 private:
  absl::Status RunTxn(const etcdserverpb::TxnRequest& request, const Branches& branches,
                      size_t* next_branch, etcdserverpb::TxnResponse* response);
  absl::Status RunOne(const etcdserverpb::RequestOp& operation, const Branches& branches,
                      size_t* next_branch, etcdserverpb::ResponseOp* response);
  // Adds the previous datum to a response.
  void ShowPrior(std::string_view key, const Datum& datum, mvccpb::KeyValue* kv) const;
  int64_t revision_now() const { return writer_->revision_now(); }

  const KeySpace* const keys_;
  AnswerBudget* const budget_;
  ChangeWriter* const writer_;
  // The Ranges of the request so far, and their work (KeySpace::set_steps).
  int ranges_ = 0;
  int64_t steps_ = 0;
  bool took_too_long_ = false;
  EmptiedRanges emptied_;
};

}  // namespace store
