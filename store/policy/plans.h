// SPDX-License-Identifier: Apache-2.0
//
// plans.h: questions about a plan, which is the Txn of an Apply: a compare for each key, and puts
// and deletes of single keys. These are pure functions, and need no values.

#pragma once

#include <string>

#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "store/auth/auth_view.h"
#include "store/policy/policy_set.h"

namespace store {

const std::string& KeyOfEdit(const etcdserverpb::RequestOp& edit);

// The highest number of approvals that a policy of the changed keys asks for.
int ApprovalsFor(const etcdserverpb::TxnRequest& plan, const PolicySet& policies);

// Errors: those of Access::CheckRead.
absl::Status CheckMayRead(const etcdserverpb::TxnRequest& plan, const Access& access);
// Also checks the right to read.
absl::Status CheckMayWrite(const etcdserverpb::TxnRequest& plan, const Access& access);

enum class ReviewPart { kPropose, kApprove };

// True if the policy names roles for that part, and the user has one of them.
bool HasRoleFor(ReviewPart part, const Policy& policy, const Access& access);
// Checks that the user may propose or approve the plan. If a policy names roles for that part, they
// replace the right to write. Errors: those of Access, and kRoleNeeded.
absl::Status CheckMayTake(ReviewPart part, const etcdserverpb::TxnRequest& plan,
                          const PolicySet& policies, const Access& access);

}  // namespace store
