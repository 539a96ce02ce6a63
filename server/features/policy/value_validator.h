// SPDX-License-Identifier: Apache-2.0
//
// value_validator.h: checks the value of a key against all policies that cover it.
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
#include "base/version.h"
#include "server/features/policy/check_memory.h"
#include "server/features/policy/nacos_types.h"
#include "server/features/policy/spring_files.h"
#include "store/policy/policy_set.h"

namespace server::policy {

using datum::policy::Violation;

struct ValidationResult {
  std::optional<Violation> violation;
  // A policy asks for the syntax, but nothing tells the language.
  bool is_unchecked = false;
};

class ValueValidator {
 public:
  using Compiled = absl::StatusOr<std::shared_ptr<const values::Schema>>;

  // `memory` must outlive this.
  ValueValidator(std::shared_ptr<const store::PolicySet> policies, CheckMemory* memory)
      : policies_(std::move(policies)), memory_(memory) {}

  const store::PolicySet& policies() const { return *policies_; }

  // Errors: those of the view's reads.
  absl::StatusOr<ValidationResult> Check(std::string_view key, std::string_view value,
                                         const NacosTypes& types, const SpringFiles& spring) const;
  // `policy` is one of policies(). Null if it has no schema.
  Compiled SchemaOf(const store::Policy& policy) const;

  // Checks a policy that is not stored yet, and returns a validator with only that policy.
  // Errors: InvalidArgument with the cause; FailedPrecondition if it needs a newer format.
  static absl::StatusOr<std::unique_ptr<const ValueValidator>> ForNew(const store::Policy& policy,
                                                                      base::Format format,
                                                                      CheckMemory* memory);

 private:
  // Checks the last file of `stack`.
  std::optional<values::Mistake> CheckBy(const store::Policy& policy,
                                         const SpringStack& stack) const;

  const std::shared_ptr<const store::PolicySet> policies_;
  CheckMemory* const memory_;
  mutable std::mutex mutex_;
  // Compiled at their first use. Guarded by mutex_.
  mutable std::map<const store::Policy*, std::shared_ptr<const values::Schema>> schemas_;
  mutable size_t schema_bytes_ = 0;
};

// Checks the syntax in the language that the ending of `name` gives.
std::optional<Violation> CheckSyntax(std::string_view name, std::string_view value,
                                     CheckMemory* memory);

}  // namespace server::policy
