// SPDX-License-Identifier: Apache-2.0

#include "store/kv/write_cost.h"

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "base/status.h"
#include "store/format/state_format.h"
#include "store/retention/records.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;
using etcdserverpb::PutRequest;
using CostOfPut = absl::FunctionRef<uint64_t(const PutRequest&)>;

uint64_t ChangeBytes(const PutRequest& put, size_t value_bytes, size_t user_bytes) {
  return EncodedChangeBytes({.key = put.key(), .datum = {.origin = {.time_ms = 1}}}) + value_bytes +
         user_bytes;
}

// Returns the cost of the more expensive branch.
uint64_t Sum(const etcdserverpb::TxnRequest& txn, CostOfPut cost_of) {
  uint64_t most = 0;
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    uint64_t bytes = 0;
    for (const etcdserverpb::RequestOp& operation : *branch) {
      if (operation.has_request_put()) bytes += cost_of(operation.request_put());
      if (operation.has_request_txn()) bytes += Sum(operation.request_txn(), cost_of);
    }
    most = std::max(most, bytes);
  }
  return most;
}

uint64_t Sum(const InternalRaftRequest& request, CostOfPut cost_of) {
  if (request.has_put()) return cost_of(request.put());
  return Sum(request.txn(), cost_of) +
         2 * (request.apply_message().size() + request.bypass_reason().size());
}

}  // namespace

uint64_t WriteCostAtMost(const InternalRaftRequest& request, uint64_t value_bytes_max) {
  return Sum(request, [&](const PutRequest& put) {
    const size_t value_bytes = put.ignore_value() ? value_bytes_max : put.value().size();
    return ChangeBytes(put, value_bytes, kUserBytesMax) +
           RetainedBytes(put.key(), value_bytes, kUserBytesMax + kMessageBytesMax);
  });
}

absl::StatusOr<uint64_t> WriteCost(const InternalRaftRequest& request, std::string_view user,
                                   const View& view) {
  const size_t user_bytes = std::min(user.size(), kUserBytesMax);
  size_t note_bytes = user_bytes + request.apply_message().size();
  if (view.format >= kFormatOfCountedHistory && note_bytes > kOwnNoteBytesMax) note_bytes = 0;
  absl::Status read;
  const uint64_t bytes = Sum(request, [&](const PutRequest& put) {
    size_t value_bytes = put.value().size();
    if (put.ignore_value()) {
      const auto measure = [&](const Datum& datum) { value_bytes = datum.value_bytes(); };
      read.Update(view.keys().WithoutValues().Get(put.key(), kNewest, measure).status());
    }
    const bool is_retained = RuleOf(*view.retention, put.key()) != nullptr;
    return ChangeBytes(put, value_bytes, user_bytes) +
           (is_retained ? RetainedBytes(put.key(), value_bytes, note_bytes) : 0);
  });
  RETURN_IF_ERROR(read);
  return bytes;
}

}  // namespace store
