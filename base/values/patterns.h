// SPDX-License-Identifier: Apache-2.0
//
// patterns.h: the regular expressions of one schema. RE2 matches them in linear time.
//
// Threads: any may match, after the last Add.

#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/values/bounds.h"
#include "re2/re2.h"

namespace values {

class SchemaPatterns {
 public:
  // Errors: InvalidArgument.
  absl::Status Add(const std::string& pattern);

  // Whether an added pattern matches a part of `text`. False if the budget is spent.
  bool Matches(std::string_view pattern, std::string_view text, StepBudget* budget) const;
  size_t memory_bytes_max() const;

 private:
  std::map<std::string, RE2, std::less<>> compiled_;
};

}  // namespace values
