// SPDX-License-Identifier: Apache-2.0

#include "store/policy/policy_set.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/log_values.h"
#include "base/values/schema.h"
#include "store/format/errors.h"

namespace store {

bool IsWider(const Policy& policy) {
  return HasWiderFields(policy) ||
         (!policy.schema().empty() && !values::Schema::IsBasic(policy.schema()));
}

std::string NameOfPolicy(const Policy& policy) {
  return KeyInError(policy.prefix()) +
         (policy.match().empty() ? "" : " for " + base::Quoted(policy.match()));
}

std::string_view GoverningKey(std::string_view key) {
  // See common/nacos/layout.h.
  return key.starts_with("/nacos/config/") ? key.substr(0, key.find('+')) : key;
}

PolicySet::PolicySet(std::vector<Policy> policies) : policies_(std::move(policies)) {
  std::ranges::sort(policies_, {},
                    [](const Policy& policy) { return std::tie(policy.prefix(), policy.match()); });
  for (const Policy& policy : policies_) {
    Link link{static_cast<int>(links_.size()) - 1};
    while (link.parent >= 0 && !policy.prefix().starts_with(policies_[link.parent].prefix())) {
      link.parent = links_[link.parent].parent;
    }
    if (!policy.match().empty()) link.pattern = std::make_unique<KeyPattern>(policy.match());
    links_.push_back(std::move(link));
  }
}

bool PolicySet::Covers(int index, std::string_view key) const {
  const std::string& prefix = policies_[index].prefix();
  const KeyPattern* const pattern = links_[index].pattern.get();
  return key.starts_with(prefix) &&
         (pattern == nullptr || pattern->Matches(key.substr(prefix.size())));
}

const Policy* PolicySet::Find(std::string_view key,
                              absl::FunctionRef<bool(const Policy&)> test) const {
  const std::string_view governing = GoverningKey(key);
  // A prefix of the key is also a prefix of the last policy that sorts at or before the key. So the
  // parents of that policy include all policies that cover the key.
  const auto after = std::ranges::upper_bound(policies_, key, std::less<>(), &Policy::prefix);
  for (int at = static_cast<int>(after - policies_.begin()) - 1; at >= 0; at = links_[at].parent) {
    const bool covers = Covers(at, key) || (governing.size() < key.size() && Covers(at, governing));
    if (covers && test(policies_[at])) return &policies_[at];
  }
  return nullptr;
}

const Policy* PolicySet::ReviewOf(std::string_view key) const {
  const Policy* strictest = nullptr;
  Find(key, [&](const Policy& policy) {
    if (policy.approvals() > (strictest == nullptr ? 0 : strictest->approvals()))
      strictest = &policy;
    return false;
  });
  return strictest;
}

const Policy* PolicySet::GuardOf(std::string_view key) const {
  const Policy* const review = ReviewOf(key);
  return review != nullptr ? review : Find(key, Guards);
}

std::set<std::string> PolicySet::RecipientsOf(std::string_view key) const {
  std::set<std::string> recipients;
  Find(key, [&](const Policy& policy) {
    recipients.insert(policy.recipients().begin(), policy.recipients().end());
    return false;
  });
  return recipients;
}

}  // namespace store
