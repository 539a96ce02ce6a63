// SPDX-License-Identifier: Apache-2.0
//
// judge.h: checks the value of a key against all policies that cover it.
//
// Threads: any, but no event loop.

#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/values/schema.h"
#include "server/policy/nacos_types.h"
#include "store/policy/policy_set.h"

namespace server::policy {

using datum::policy::Violation;

struct Verdict {
  std::optional<Violation> violation;
  // A policy asks for the syntax, but nothing tells the language.
  bool is_unchecked = false;
};

class Judge {
 public:
  explicit Judge(std::shared_ptr<const store::PolicySet> policies)
      : policies_(std::move(policies)) {}

  const store::PolicySet& policies() const { return *policies_; }

  // Errors: those of `types`.
  absl::StatusOr<Verdict> Check(std::string_view key, std::string_view value,
                                const NacosTypes& types) const;

 private:
  using Compiled = absl::StatusOr<std::shared_ptr<const values::Schema>>;

  // Null if the policy has none.
  Compiled SchemaOf(const store::Policy& policy) const;

  const std::shared_ptr<const store::PolicySet> policies_;
  mutable std::mutex mutex_;
  // Compiled at their first use. Guarded by mutex_.
  mutable std::map<const store::Policy*, std::shared_ptr<const values::Schema>> schemas_;
  mutable size_t schema_bytes_ = 0;
};

// By the language that the ending of `name` gives.
std::optional<Violation> CheckSyntax(std::string_view name, std::string_view value);

// Errors: InvalidArgument with the cause, also for a schema that cannot be checked in full.
absl::Status CheckPolicy(const store::Policy& policy);

}  // namespace server::policy
