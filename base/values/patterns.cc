// SPDX-License-Identifier: Apache-2.0

#include "base/values/patterns.h"

#include "glog/logging.h"

namespace values {
namespace {

constexpr size_t kSchemaPatternsMax = 100;
constexpr size_t kPatternBytesMax = 2000;
// For the program and its cache of states.
constexpr int64_t kPatternMemoryMax = 256 << 10;

// JSON Schema writes a character as JavaScript does.
std::string InSyntaxOfRe2(const std::string& pattern) {
  std::string result;
  for (size_t i = 0; i < pattern.size(); ++i) {
    result += pattern[i];
    if (pattern[i] != '\\' || i + 1 == pattern.size()) continue;
    ++i;
    if (pattern[i] == 'u' && i + 4 < pattern.size()) {
      result += "x{" + pattern.substr(i + 1, 4) + "}";
      i += 4;
    } else {
      result += pattern[i];
    }
  }
  return result;
}

}  // namespace

absl::Status SchemaPatterns::Add(const std::string& pattern) {
  if (pattern.size() > kPatternBytesMax)
    return absl::InvalidArgumentError("a pattern may have at most 2000 bytes");
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kPatternMemoryMax);
  options.set_never_capture(true);
  const RE2& added = compiled_.try_emplace(pattern, InSyntaxOfRe2(pattern), options).first->second;
  if (compiled_.size() > kSchemaPatternsMax) {
    return absl::InvalidArgumentError("a schema may have at most 100 different patterns");
  }
  if (added.ok()) return absl::OkStatus();
  if (added.error_code() == RE2::ErrorPatternTooLarge) {
    return absl::InvalidArgumentError("is too large a pattern. Use maxLength in place of {m,n}");
  }
  return absl::InvalidArgumentError(
      "is no pattern for RE2, which has no lookaround and no backreferences: " +
      Abridged(added.error()));
}

size_t SchemaPatterns::memory_bytes_max() const { return compiled_.size() * kPatternMemoryMax; }

bool SchemaPatterns::Matches(std::string_view pattern, std::string_view text,
                             StepBudget* budget) const {
  const auto found = compiled_.find(pattern);
  CHECK(found != compiled_.end());
  // At worst each byte runs the whole program, but nearly always it takes one lookup.
  const size_t worst_case = text.size() * static_cast<size_t>(found->second.ProgramSize());
  return budget->Spend(4 + worst_case / 32) &&
         RE2::PartialMatch({text.data(), text.size()}, found->second);
}

}  // namespace values
