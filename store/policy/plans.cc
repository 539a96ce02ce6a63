// SPDX-License-Identifier: Apache-2.0

#include "store/policy/plans.h"

#include <algorithm>

#include "base/status.h"

namespace store {

const std::string& KeyOfEdit(const etcdserverpb::RequestOp& edit) {
  return edit.has_request_put() ? edit.request_put().key() : edit.request_delete_range().key();
}

int ApprovalsFor(const etcdserverpb::TxnRequest& plan, const PolicySet& policies) {
  int most = 0;
  for (const etcdserverpb::RequestOp& edit : plan.success()) {
    const Policy* const policy = policies.ReviewOf(KeyOfEdit(edit));
    if (policy != nullptr) most = std::max(most, policy->approvals());
  }
  return most;
}

absl::Status CheckMayRead(const etcdserverpb::TxnRequest& plan, const Access& access) {
  for (const etcdserverpb::Compare& compare : plan.compare()) {
    RETURN_IF_ERROR(access.CheckRead(compare.key(), compare.range_end()));
  }
  return absl::OkStatus();
}

absl::Status CheckMayWrite(const etcdserverpb::TxnRequest& plan, const Access& access) {
  for (const etcdserverpb::RequestOp& edit : plan.success()) {
    RETURN_IF_ERROR(access.CheckWrite(KeyOfEdit(edit), ""));
  }
  return CheckMayRead(plan, access);
}

}  // namespace store
