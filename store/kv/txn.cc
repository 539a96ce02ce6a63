// SPDX-License-Identifier: Apache-2.0

#include "store/kv/txn.h"

#include <map>
#include <optional>
#include <string_view>

#include "base/status.h"
#include "store/format/errors.h"
#include "store/kv/compare.h"
#include "store/kv/range.h"

namespace store {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

// With more compares of ranges, all are evaluated in one pass over the keys.
constexpr size_t kFewRangeCompares = 4;

using KnownCompares = std::map<const Compare*, bool>;

void AppendRangeCompares(const TxnRequest& txn, std::vector<const Compare*>* compares) {
  for (const Compare& compare : txn.compare()) {
    if (!compare.range_end().empty()) compares->push_back(&compare);
  }
  for (const auto* operations : {&txn.success(), &txn.failure()}) {
    for (const RequestOp& operation : *operations) {
      if (operation.has_request_txn()) AppendRangeCompares(operation.request_txn(), compares);
    }
  }
}

absl::Status AppendBranches(const TxnRequest& txn, const KeySpace& keys, const KnownCompares& known,
                            Branches* branches) {
  bool succeeded = true;
  for (const Compare& compare : txn.compare()) {
    const auto found = known.find(&compare);
    ASSIGN_OR_RETURN(succeeded, found == known.end() ? Holds(compare, keys) : found->second);
    if (!succeeded) break;
  }
  branches->push_back(succeeded);
  for (const RequestOp& operation : OperationsOf(txn, succeeded)) {
    if (!operation.has_request_txn()) continue;
    RETURN_IF_ERROR(AppendBranches(operation.request_txn(), keys, known, branches));
  }
  return absl::OkStatus();
}

// Checks the operations on the chosen branches in the order of execution.
class OperationsCheck {
 public:
  OperationsCheck(const Branches& branches, const CheckScope& scope)
      : branches_(branches), scope_(scope) {}

  absl::Status Check(const TxnRequest& txn) {
    for (const RequestOp& operation : OperationsOf(txn, branches_[next_branch_++])) {
      switch (operation.request_case()) {
        case RequestOp::kRequestRange:
          RETURN_IF_ERROR(
              CheckTxnReadRevision(operation.request_range().revision(), scope_.revision,
                                   scope_.CompactRevisionOf(operation.request_range())));
          break;
        case RequestOp::kRequestPut:
          RETURN_IF_ERROR(CheckPut(operation.request_put(), scope_));
          RETURN_IF_ERROR(CheckStillThere(operation.request_put()));
          break;
        case RequestOp::kRequestDeleteRange:
          if (scope_.leases == nullptr) {
            return absl::InvalidArgumentError("a delete in a Txn that only reads");
          }
          Remember(operation.request_delete_range());
          break;
        case RequestOp::kRequestTxn:
          RETURN_IF_ERROR(Check(operation.request_txn()));
          break;
        case RequestOp::REQUEST_NOT_SET:
          return ErrorStatus(Error::kKeyNotFound);
      }
    }
    return absl::OkStatus();
  }

 private:
  // Refuses a put that keeps the value or lease of a key that the same Txn has deleted before.
  // (etcd crashes in this case.)
  absl::Status CheckStillThere(const etcdserverpb::PutRequest& put) const {
    const bool keeps = put.ignore_value() || put.ignore_lease();
    if (!keeps || !deleted_from_.has_value() || put.key() < *deleted_from_) return absl::OkStatus();
    return ErrorStatus(Error::kKeyNotFound);
  }

  // A put can follow a deletion of its key only if the deleted range has no end. In all other
  // cases, server/api/validate.h refuses the Txn.
  void Remember(const etcdserverpb::DeleteRangeRequest& request) {
    const KeyRange range = KeyRangeOf(request.key(), request.range_end());
    if (range.single || !range.end.empty()) return;
    if (!deleted_from_.has_value() || range.begin < *deleted_from_) deleted_from_ = range.begin;
  }

  const Branches& branches_;
  const CheckScope& scope_;
  size_t next_branch_ = 0;
  // All keys from here on are deleted.
  std::optional<std::string_view> deleted_from_;
};

}  // namespace

absl::StatusOr<Branches> ChooseBranches(const TxnRequest& txn, const KeySpace& keys) {
  std::vector<const Compare*> of_ranges;
  AppendRangeCompares(txn, &of_ranges);
  KnownCompares known;
  if (of_ranges.size() > kFewRangeCompares) {
    ASSIGN_OR_RETURN(const std::vector<bool> hold, WhichHold(of_ranges, keys));
    for (size_t i = 0; i < hold.size(); ++i) known[of_ranges[i]] = hold[i];
  }
  Branches branches;
  RETURN_IF_ERROR(AppendBranches(txn, keys, known, &branches));
  return branches;
}

absl::Status CheckPut(const etcdserverpb::PutRequest& put, const CheckScope& scope) {
  if (scope.leases == nullptr) {
    return absl::InvalidArgumentError("a put in a Txn that only reads");
  }
  // Check the lease first, as etcd does, because both errors may apply.
  if (put.lease() != 0 && !scope.leases->Exists(put.lease())) {
    return ErrorStatus(Error::kLeaseNotFound);
  }
  if (put.ignore_value() || put.ignore_lease()) {
    ASSIGN_OR_RETURN(const bool found,
                     scope.keys->WithoutValues().Get(put.key(), kNewest, [](const Datum&) {}));
    if (!found) return ErrorStatus(Error::kKeyNotFound);
  }
  return absl::OkStatus();
}

absl::Status CheckTxn(const TxnRequest& txn, const Branches& branches, const CheckScope& scope) {
  return OperationsCheck(branches, scope).Check(txn);
}

bool HasPut(const TxnRequest& txn,
            absl::FunctionRef<bool(const etcdserverpb::PutRequest&)> counts) {
  for (const auto* operations : {&txn.success(), &txn.failure()}) {
    for (const RequestOp& operation : *operations) {
      if (operation.has_request_put() && counts(operation.request_put())) return true;
      if (operation.has_request_txn() && HasPut(operation.request_txn(), counts)) return true;
    }
  }
  return false;
}

}  // namespace store
