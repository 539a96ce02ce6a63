// SPDX-License-Identifier: Apache-2.0

#include "store/auth/rights.h"

#include "base/canary.h"
#include "base/status.h"

namespace store {

using etcdserverpb::RequestOp;

absl::Status Rights::Check(const etcdserverpb::RangeRequest& request) const {
  return access_.CheckRead(request.key(), request.range_end());
}

absl::Status Rights::Check(const etcdserverpb::PutRequest& request) const {
  RETURN_IF_ERROR(access_.CheckWrite(request.key(), ""));
  if (request.prev_kv()) RETURN_IF_ERROR(access_.CheckRead(request.key(), ""));
  return request.lease() == 0 ? absl::OkStatus() : CheckWriteOfLease(request.lease());
}

absl::Status Rights::Check(const etcdserverpb::DeleteRangeRequest& request) const {
  RETURN_IF_ERROR(access_.CheckWrite(request.key(), request.range_end()));
  if (!request.prev_kv()) return absl::OkStatus();
  return access_.CheckRead(request.key(), request.range_end());
}

absl::Status Rights::Check(const etcdserverpb::TxnRequest& request) const {
  for (const etcdserverpb::Compare& compare : request.compare()) {
    if (base::Planted("right-of-compare-not-checked")) break;
    RETURN_IF_ERROR(access_.CheckRead(compare.key(), compare.range_end()));
  }
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const RequestOp& operation : *branch) RETURN_IF_ERROR(Check(operation));
  }
  return absl::OkStatus();
}

absl::Status Rights::Check(const RequestOp& operation) const {
  switch (operation.request_case()) {
    case RequestOp::kRequestRange:
      return Check(operation.request_range());
    case RequestOp::kRequestPut:
      return Check(operation.request_put());
    case RequestOp::kRequestDeleteRange:
      return Check(operation.request_delete_range());
    case RequestOp::kRequestTxn:
      return Check(operation.request_txn());
    case RequestOp::REQUEST_NOT_SET:
      break;
  }
  return absl::OkStatus();
}

absl::Status Rights::CheckWriteOfLease(int64_t lease) const {
  if (access_.has_all_keys() || allowed_leases_.contains(lease)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> keys, keys_of_lease_(lease));
  for (const std::string& key : keys) RETURN_IF_ERROR(access_.CheckWrite(key, ""));
  allowed_leases_.insert(lease);
  return absl::OkStatus();
}

}  // namespace store
