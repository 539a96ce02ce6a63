// SPDX-License-Identifier: Apache-2.0

#include "store/policy/plans.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "store/format/errors.h"

namespace store {
namespace {

const auto& RolesFor(ReviewPart part, const Policy& policy) {
  return part == ReviewPart::kPropose ? policy.proposer_roles() : policy.approver_roles();
}

}  // namespace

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

bool HasRoleFor(ReviewPart part, const Policy& policy, const Access& access) {
  if (access.user() == nullptr) return false;
  const auto& own = access.user()->record.roles();
  const auto& named = RolesFor(part, policy);
  return std::find_first_of(own.begin(), own.end(), named.begin(), named.end()) != own.end();
}

absl::Status CheckMayTake(ReviewPart part, const etcdserverpb::TxnRequest& plan,
                          const PolicySet& policies, const Access& access) {
  RETURN_IF_ERROR(CheckMayRead(plan, access));
  for (const etcdserverpb::RequestOp& edit : plan.success()) {
    const std::string& key = KeyOfEdit(edit);
    bool must_write = policies.ReviewOf(key) == nullptr;
    const Policy* const refusing = policies.Find(key, [&](const Policy& policy) {
      const bool has_roles = !RolesFor(part, policy).empty();
      must_write |= policy.approvals() > 0 && !has_roles;
      return has_roles && access.user() != nullptr && !HasRoleFor(part, policy, access);
    });
    if (refusing != nullptr) {
      return ErrorStatus(
          Error::kRoleNeeded,
          absl::StrCat("the policy ", NameOfPolicy(*refusing), " lets only these roles ",
                       part == ReviewPart::kPropose ? "propose: " : "review: ",
                       absl::StrJoin(RolesFor(part, *refusing), ", ")));
    }
    if (must_write) RETURN_IF_ERROR(access.CheckWrite(key, ""));
  }
  return absl::OkStatus();
}

}  // namespace store
