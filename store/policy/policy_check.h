// SPDX-License-Identifier: Apache-2.0
//
// policy_check.h: the checks that apply makes on a write to keys with a policy.
//
// Apply parses no value, because members with different libraries could disagree. The member that
// takes a write checks its values, and the command says up to which edition it knew the policies.
//
// Threads: one. Create an object for each request.

#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/kv/txn.h"
#include "store/policy/policy_set.h"
#include "store/versions/key_space.h"

namespace store {

class PolicyCheck {
 public:
  // `policies` and the added requests must outlive this.
  PolicyCheck(const PolicySet* policies, int64_t checked_edition)
      : policies_(policies), checked_edition_(checked_edition) {}

  void Add(const etcdserverpb::PutRequest& put);
  void Add(const etcdserverpb::DeleteRangeRequest& request);
  void Add(const etcdserverpb::TxnRequest& txn, const Branches& branches);

  // The checks that no review or bypass skips. Errors: kValuesNotChecked, kLeaseUnderReview.
  absl::Status CheckPuts() const { return puts_; }
  // A policy that guards these writes, or null. A delete counts only if it finds a
  // key. Errors: those of the reads.
  absl::StatusOr<const Policy*> FindReview(const KeySpace& keys);

 private:
  bool HasReview() const { return review_ != nullptr && review_->approvals() > 0; }
  absl::Status FindReviewIn(const KeyRange& range, const KeySpace& keys);

  const PolicySet* const policies_;
  const int64_t checked_edition_;
  absl::Status puts_;
  const Policy* review_ = nullptr;
  std::vector<KeyRange> deleted_;
  size_t next_branch_ = 0;
};

// kReviewNeeded or kStagesNeeded, with what to do instead.
absl::Status ReviewNeeded(const Policy& policy);

}  // namespace store
