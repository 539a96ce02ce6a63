// SPDX-License-Identifier: Apache-2.0
//
// patterns.h: the regular expressions of one schema. RE2 matches most of them, in linear time.
// PCRE2 matches the others, such as those with lookaround, and charges each step to the budget.
//
// Threads: any may match, after the last Add.

#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/values/bounds.h"

namespace values {

// Whether it matches a part of `text`. False if the budget is spent.
using Pattern = std::function<bool(std::string_view text, StepBudget* budget)>;

class SchemaPatterns {
 public:
  // The result lives as long as this object. Errors: InvalidArgument.
  absl::StatusOr<const Pattern*> Add(const std::string& source);

  bool are_all_linear() const { return linear_ == compiled_.size(); }
  size_t memory_bytes_max() const;

 private:
  std::map<std::string, Pattern> compiled_;
  size_t linear_ = 0;
  size_t other_bytes_ = 0;
};

}  // namespace values
