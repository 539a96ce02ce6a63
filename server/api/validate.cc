// SPDX-License-Identifier: Apache-2.0

#include "server/api/validate.h"

#include <algorithm>

#include "base/status.h"
#include "server/api/duplicate_keys.h"
#include "server/replica/errors.h"

namespace server {
namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;
using Ops = google::protobuf::RepeatedPtrField<RequestOp>;

absl::Status CheckOps(const TxnRequest& request, int ops_max);

absl::Status CheckOp(const RequestOp& op, int ops_max) {
  switch (op.request_case()) {
    case RequestOp::kRequestRange:
      return CheckRange(op.request_range());
    case RequestOp::kRequestPut:
      return CheckPut(op.request_put());
    case RequestOp::kRequestDeleteRange:
      return CheckDeleteRange(op.request_delete_range());
    case RequestOp::kRequestTxn:
      return CheckOps(op.request_txn(), ops_max);
    case RequestOp::REQUEST_NOT_SET:
      break;
  }
  // etcd's error for an operation without a request.
  return ErrorStatus(WireError::kKeyNotFound);
}

absl::Status CheckOps(const TxnRequest& request, int ops_max) {
  const int used =
      std::max({request.compare_size(), request.success_size(), request.failure_size()});
  if (used > ops_max) return ErrorStatus(WireError::kTooManyOps);
  for (const auto& compare : request.compare()) {
    if (compare.key().empty()) return ErrorStatus(WireError::kEmptyKey);
  }
  for (const Ops* branch : {&request.success(), &request.failure()}) {
    for (const RequestOp& op : *branch) RETURN_IF_ERROR(CheckOp(op, ops_max - used));
  }
  return absl::OkStatus();
}

bool AllRanges(const Ops& ops, bool serializable_wanted, bool* any) {
  for (const RequestOp& op : ops) {
    if (op.has_request_range()) {
      *any = true;
      if (serializable_wanted && !op.request_range().serializable()) return false;
    } else if (op.has_request_txn()) {
      const TxnRequest& txn = op.request_txn();
      if (!AllRanges(txn.success(), serializable_wanted, any)) return false;
      if (!AllRanges(txn.failure(), serializable_wanted, any)) return false;
    } else {
      return false;
    }
  }
  return true;
}

}  // namespace

absl::Status CheckRange(const etcdserverpb::RangeRequest& request) {
  if (request.key().empty()) return ErrorStatus(WireError::kEmptyKey);
  if (!etcdserverpb::RangeRequest::SortOrder_IsValid(request.sort_order()) ||
      !etcdserverpb::RangeRequest::SortTarget_IsValid(request.sort_target())) {
    return ErrorStatus(WireError::kInvalidSortOption);
  }
  return absl::OkStatus();
}

absl::Status CheckRangeStream(const etcdserverpb::RangeRequest& request) {
  RETURN_IF_ERROR(CheckRange(request));
  const bool by_key = request.sort_target() == etcdserverpb::RangeRequest::KEY;
  if (request.sort_order() == etcdserverpb::RangeRequest::DESCEND ||
      (request.sort_order() == etcdserverpb::RangeRequest::ASCEND && !by_key)) {
    return ErrorStatus(WireError::kStreamSort);
  }
  if (request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
      request.min_create_revision() != 0 || request.max_create_revision() != 0) {
    return ErrorStatus(WireError::kStreamFilter);
  }
  return absl::OkStatus();
}

absl::Status CheckPut(const etcdserverpb::PutRequest& request) {
  if (request.key().empty()) return ErrorStatus(WireError::kEmptyKey);
  if (request.ignore_value() && !request.value().empty()) {
    return ErrorStatus(WireError::kValueProvided);
  }
  if (request.ignore_lease() && request.lease() != 0) {
    return ErrorStatus(WireError::kLeaseProvided);
  }
  return absl::OkStatus();
}

absl::Status CheckDeleteRange(const etcdserverpb::DeleteRangeRequest& request) {
  if (request.key().empty()) return ErrorStatus(WireError::kEmptyKey);
  return absl::OkStatus();
}

absl::Status CheckTxn(const TxnRequest& request, int ops_max) {
  RETURN_IF_ERROR(CheckOps(request, ops_max));
  if (HasDuplicateKey(request)) return ErrorStatus(WireError::kDuplicateKey);
  return absl::OkStatus();
}

bool IsReadOnly(const TxnRequest& request) {
  bool any = false;
  return AllRanges(request.success(), false, &any) && AllRanges(request.failure(), false, &any);
}

bool IsSerializable(const TxnRequest& request) {
  bool any = false;
  return AllRanges(request.success(), true, &any) && AllRanges(request.failure(), true, &any) &&
         any;
}

int64_t NewestRevisionRead(const TxnRequest& request) {
  int64_t newest = 0;
  for (const Ops* branch : {&request.success(), &request.failure()}) {
    for (const RequestOp& op : *branch) {
      newest = std::max(newest, op.request_range().revision());
      if (op.has_request_txn()) newest = std::max(newest, NewestRevisionRead(op.request_txn()));
    }
  }
  return newest;
}

bool AnswersValues(const TxnRequest& request) {
  for (const Ops* branch : {&request.success(), &request.failure()}) {
    for (const RequestOp& op : *branch) {
      if (op.has_request_range() || op.request_put().prev_kv() ||
          op.request_delete_range().prev_kv()) {
        return true;
      }
      if (op.has_request_txn() && AnswersValues(op.request_txn())) return true;
    }
  }
  return false;
}

}  // namespace server
