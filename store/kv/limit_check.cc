// SPDX-License-Identifier: Apache-2.0

#include "store/kv/limit_check.h"

#include <algorithm>
#include <vector>

#include "base/status.h"

namespace store {

using etcdserverpb::RequestOp;


absl::Status LimitCheck::Check(const etcdserverpb::PutRequest& put) {
  RETURN_IF_ERROR(Add(put));
  return limits_->Check(growth_, told_);
}

absl::Status LimitCheck::Check(const etcdserverpb::TxnRequest& txn, const Branches& branches) {
  if (!HasPut(txn)) return absl::OkStatus();
  RETURN_IF_ERROR(Add(txn, branches));
  return limits_->Check(growth_, told_);
}

absl::Status LimitCheck::Add(const etcdserverpb::PutRequest& put) {
  Prior prior;
  RETURN_IF_ERROR(Replace(put.key(), ChangeKind::kPut, &prior));
  const size_t value_bytes = put.ignore_value() ? prior.value_bytes : put.value().size();
  limits_->AddTo({put.key(), user_, value_bytes}, 1, &growth_);
  if (!prior.exists) return absl::OkStatus();
  const auto removed_by = [&](ChangeKind change) {
    return writer_->Removed(put.key(), prior.datum, prior.value_bytes, change);
  };
  const CountedDatum kept = removed_by(ChangeKind::kDelete);
  if (kept.is_retained && !removed_by(ChangeKind::kPut).is_retained) {
    limits_->ChargeExceeded(kept, &growth_);
  }
  return absl::OkStatus();
}

absl::Status LimitCheck::Add(const etcdserverpb::DeleteRangeRequest& request) {
  const KeyRange range = KeyRangeOf(request.key(), request.range_end());
  Prior prior;
  if (range.single) return Replace(range.begin, ChangeKind::kDelete, &prior);
  const auto remove = [&](std::string_view key, const Datum& datum) {
    if (replaced_.contains(std::string(key))) return true;
    limits_->AddTo(writer_->Removed(key, datum, datum.value_bytes(), ChangeKind::kDelete), -1,
                   &growth_);
    return true;
  };
  for (const auto& [begin, end] : emptied_.Add(range)) {
    RETURN_IF_ERROR(keys_->WithoutValues().Scan({begin, end}, kNewest, remove));
  }
  return absl::OkStatus();
}

absl::Status LimitCheck::Replace(std::string_view key, ChangeKind change, Prior* prior) {
  RETURN_IF_ERROR(writer_->ReadPrior(key, /*want_value=*/false, prior));
  if (!prior->exists || emptied_.Contains(key) || !replaced_.emplace(key).second) {
    return absl::OkStatus();
  }
  limits_->AddTo(writer_->Removed(key, prior->datum, prior->value_bytes, change), -1, &growth_);
  return absl::OkStatus();
}

absl::Status LimitCheck::Add(const etcdserverpb::TxnRequest& txn, const Branches& branches) {
  for (const RequestOp& operation : OperationsOf(txn, branches[next_branch_++])) {
    if (operation.has_request_put()) RETURN_IF_ERROR(Add(operation.request_put()));
    if (operation.has_request_delete_range()) {
      RETURN_IF_ERROR(Add(operation.request_delete_range()));
    }
    if (operation.has_request_txn()) RETURN_IF_ERROR(Add(operation.request_txn(), branches));
  }
  return absl::OkStatus();
}

}  // namespace store
