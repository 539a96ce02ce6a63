// SPDX-License-Identifier: Apache-2.0

#include "store/policy/policy_check.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/format/errors.h"
#include "store/policy/stages.h"

namespace store {
namespace {

// An empty end is the highest one.
bool EndsBefore(std::string_view end, std::string_view other) {
  return !end.empty() && (other.empty() || end < other);
}

}  // namespace

void PolicyCheck::Add(const etcdserverpb::PutRequest& put) {
  policies_->Find(put.key(), [&](const Policy& policy) {
    if (review_ == nullptr ? Guards(policy) : policy.approvals() > review_->approvals())
      review_ = &policy;
    if (!puts_.ok()) return true;
    if (Guards(policy) && put.lease() != 0) {
      puts_ = ErrorStatus(
          Error::kLeaseUnderReview,
          absl::StrCat("propose ", KeyInError(put.key()),
                       " without one, or use a key outside the policy ", NameOfPolicy(policy)));
    } else if (ChecksValues(policy) && policy.edition() > checked_edition_ && !put.ignore_value()) {
      puts_ = ErrorStatus(Error::kValuesNotChecked);
    }
    return false;
  });
}

void PolicyCheck::Add(const etcdserverpb::DeleteRangeRequest& request) {
  const KeyRange range = KeyRangeOf(request.key(), request.range_end());
  if (range.single ? policies_->GuardOf(range.begin) != nullptr : !range.empty()) {
    deleted_.push_back(range);
  }
}

void PolicyCheck::Add(const etcdserverpb::TxnRequest& txn, const Branches& branches) {
  for (const etcdserverpb::RequestOp& operation : OperationsOf(txn, branches[next_branch_++])) {
    if (operation.has_request_put()) Add(operation.request_put());
    if (operation.has_request_delete_range()) Add(operation.request_delete_range());
    if (operation.has_request_txn()) Add(operation.request_txn(), branches);
  }
}

absl::StatusOr<const Policy*> PolicyCheck::FindReview(const KeySpace& keys) {
  // A Txn may delete one range many times, but no key is read twice.
  std::ranges::stable_sort(deleted_, {}, &KeyRange::begin);
  std::string_view read_to;
  for (KeyRange range : deleted_) {
    if (HasReview()) break;
    if (!range.single) range.begin = std::max(range.begin, read_to);
    if (range.empty()) continue;
    RETURN_IF_ERROR(FindReviewIn(range, keys));
    if (range.single) continue;
    if (range.end.empty()) break;
    read_to = range.end;
  }
  return review_;
}

absl::Status PolicyCheck::FindReviewIn(const KeyRange& range, const KeySpace& keys) {
  const KeySpace names = keys.WithoutValues();
  const auto visit = [&](std::string_view key, const Datum&) {
    if (const Policy* const guard = policies_->GuardOf(key)) review_ = guard;
    return !HasReview();
  };
  if (range.single) return names.Scan(range, kNewest, visit);
  const Policy* outer = nullptr;
  for (const Policy& policy : policies_->all()) {
    if (HasReview()) break;
    if (!Guards(policy)) continue;
    if (outer != nullptr && policy.prefix().starts_with(outer->prefix())) continue;
    outer = &policy;
    const std::string end = EndOfPrefix(policy.prefix());
    const KeyRange common = {std::max<std::string_view>(range.begin, policy.prefix()),
                             EndsBefore(end, range.end) ? end : range.end};
    if (!common.empty()) RETURN_IF_ERROR(names.Scan(common, kNewest, visit));
  }
  return absl::OkStatus();
}

absl::Status ReviewNeeded(const Policy& policy) {
  if (policy.approvals() == 0) return StagesNeeded(policy.rollout());
  return ErrorStatus(
      Error::kReviewNeeded,
      absl::StrCat("the policy ", NameOfPolicy(policy), " asks for ", policy.approvals(),
                   policy.approvals() == 1 ? " approval" : " approvals",
                   ". Propose it in the console, or with --propose of datumctl's apply, rollback, "
                   "put or del"));
}

}  // namespace store
