// SPDX-License-Identifier: Apache-2.0
//
// policy_set.h: all policies, and which of them cover a key. A policy checks the values of a
// prefix, or asks for a review or a rollout of each change.
//
// Threads: any. A set does not change.

#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "proto/policy.pb.h"
#include "store/policy/key_pattern.h"

namespace store {

using datum::policy::Policy;

inline bool Seals(const Policy& policy) { return !policy.recipients().empty(); }

inline bool ChecksValues(const Policy& policy) {
  return policy.syntax() || !policy.schema().empty() || Seals(policy);
}

// True if only a proposal or a bypass can write its keys.
inline bool Guards(const Policy& policy) { return policy.approvals() > 0 || policy.has_rollout(); }

inline bool HasWiderFields(const Policy& policy) {
  return policy.spring() || policy.has_rollout() || !policy.proposer_roles().empty() ||
         !policy.approver_roles().empty();
}
// True if the policy needs kFormatOfWiderPolicies. Apply must not call this: it compiles a schema.
bool IsWider(const Policy& policy);

// For errors: `"/app/"`, or `"/app/" for "*.json"`.
std::string NameOfPolicy(const Policy& policy);

// A beta, a tag and the metadata of a Nacos configuration follow the policies of its content. This
// returns the key of that content, and any other key as it is.
std::string_view GoverningKey(std::string_view key);

class PolicySet {
 public:
  PolicySet() = default;
  explicit PolicySet(std::vector<Policy> policies);

  // Sorted by prefix and match.
  const std::vector<Policy>& all() const { return policies_; }
  bool empty() const { return policies_.empty(); }

  // Returns the first policy that covers `key` and passes `test`, or null. Longer prefixes come
  // first.
  const Policy* Find(std::string_view key, absl::FunctionRef<bool(const Policy&)> test) const;
  // The policy that asks for the most approvals. Null if none asks for any.
  const Policy* ReviewOf(std::string_view key) const;
  // Returns ReviewOf(key), or else a policy that asks for stages, or null.
  const Policy* GuardOf(std::string_view key) const;
  // Those of all policies that cover the key.
  std::set<std::string> RecipientsOf(std::string_view key) const;

 private:
  struct Link {
    // The index of the last earlier policy whose prefix is a prefix of this one's. -1: none.
    int parent = -1;
    // Null: all keys.
    std::unique_ptr<const KeyPattern> pattern;
  };

  bool Covers(int index, std::string_view key) const;

  std::vector<Policy> policies_;
  std::vector<Link> links_;
};

}  // namespace store
