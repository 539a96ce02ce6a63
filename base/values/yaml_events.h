// SPDX-License-Identifier: Apache-2.0
//
// yaml_events.h: reads YAML with libyaml, as a series of events.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "base/values/mistake.h"

namespace values {

// Its texts live until the next event.
struct YamlEvent {
  enum Kind { kOther, kDocument, kAlias, kScalar, kSequence, kMapping, kEnd };
  Kind kind = kOther;
  std::string_view anchor;
  std::string_view value;
  std::string_view tag;
  // A scalar without quotes that is no block.
  bool is_plain = false;
  size_t line = 0;
};

// Stops when `take` returns false, which it must do at some depth: libyaml needs quadratic time
// for deep nesting. Returns only the mistakes that libyaml finds.
std::optional<Mistake> ReadYamlEvents(std::string_view text,
                                      absl::FunctionRef<bool(const YamlEvent&)> take);

}  // namespace values
