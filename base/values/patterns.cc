// SPDX-License-Identifier: Apache-2.0

#include "base/values/patterns.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "re2/re2.h"

namespace values {
namespace {

constexpr size_t kLinearPatternsMax = 100;
constexpr size_t kPatternBytesMax = 16 << 10;
constexpr size_t kOtherPatternsMemoryMax = 4 << 20;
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

// Null if RE2 cannot take it.
Pattern LinearPattern(const std::string& source) {
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kPatternMemoryMax);
  options.set_never_capture(true);
  const auto program = std::make_shared<const RE2>(InSyntaxOfRe2(source), options);
  if (!program->ok()) return nullptr;
  return [program](std::string_view text, StepBudget* budget) {
    // At worst each byte runs the whole program, but nearly always it takes one lookup.
    const size_t worst_case = text.size() * static_cast<size_t>(program->ProgramSize());
    return budget->Spend(4 + worst_case / 32) &&
           RE2::PartialMatch({text.data(), text.size()}, *program);
  };
}

struct Backtracking {
  StepBudget* budget;
  size_t position = 0;
};

// PCRE2's own limit counts neither the bytes that a repeat passes, nor those of a backreference.
int PayForItem(pcre2_callout_block* item, void* data) {
  auto* const run = static_cast<Backtracking*>(data);
  const size_t from = std::exchange(run->position, item->current_position);
  size_t bytes = std::max(from, run->position) - std::min(from, run->position);
  if (item->capture_last > 0) {
    const size_t* const group = item->offset_vector + size_t{2} * item->capture_last;
    bytes += (group[1] - group[0]) / 8;
  }
  return run->budget->SpendOnBytes(bytes) ? 0 : PCRE2_ERROR_CALLOUT;
}

bool Backtrack(const pcre2_code* program, std::string_view text, StepBudget* budget) {
  constexpr uint32_t kHeapKibMax = 4 << 10;
  if (!budget->SpendOnBytes(256 + text.size())) return false;
  const std::shared_ptr<pcre2_match_data> found(pcre2_match_data_create(1, nullptr),
                                                pcre2_match_data_free);
  const std::shared_ptr<pcre2_match_context> context(pcre2_match_context_create(nullptr),
                                                     pcre2_match_context_free);
  Backtracking run = {budget};
  pcre2_set_callout(context.get(), PayForItem, &run);
  pcre2_set_heap_limit(context.get(), kHeapKibMax);
  const int result = pcre2_match(program, reinterpret_cast<PCRE2_SPTR>(text.data()), text.size(), 0,
                                 0, found.get(), context.get());
  if (result < 0 && result != PCRE2_ERROR_NOMATCH) budget->SpendAll();
  return result >= 0;
}

absl::StatusOr<Pattern> BacktrackingPattern(std::string source, size_t* bytes) {
  // JavaScript has long names, and takes a dash behind a class as itself.
  absl::StrReplaceAll({{R"(\\)", R"(\\)"},
                       {"{Letter}", "{L}"},
                       {"{Number}", "{N}"},
                       {R"(\w-)", R"(\w\-)"},
                       {R"(\d-)", R"(\d\-)"},
                       {R"(\s-)", R"(\s\-)"}},
                      &source);
  constexpr uint32_t kAsJavaScript = PCRE2_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_ALLOW_EMPTY_CLASS |
                                     PCRE2_MATCH_UNSET_BACKREF | PCRE2_NEVER_BACKSLASH_C;
  const std::shared_ptr<pcre2_compile_context> context(pcre2_compile_context_create(nullptr),
                                                       pcre2_compile_context_free);
  pcre2_set_compile_extra_options(context.get(),
                                  PCRE2_EXTRA_ALT_BSUX | PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
  int error = 0;
  size_t size = 0;
  const std::shared_ptr<pcre2_code> program(
      pcre2_compile(reinterpret_cast<PCRE2_SPTR>(source.data()), source.size(),
                    kAsJavaScript | PCRE2_AUTO_CALLOUT, &error, &size, context.get()),
      pcre2_code_free);
  if (program == nullptr) {
    char cause[128];
    pcre2_get_error_message(error, reinterpret_cast<PCRE2_UCHAR*>(cause), sizeof(cause));
    return absl::InvalidArgumentError(absl::StrCat("is no valid pattern: ", cause));
  }
  pcre2_pattern_info(program.get(), PCRE2_INFO_SIZE, &size);
  *bytes += size;
  return [program](std::string_view text, StepBudget* budget) {
    return Backtrack(program.get(), text, budget);
  };
}

}  // namespace

absl::StatusOr<const Pattern*> SchemaPatterns::Add(const std::string& source) {
  if (source.size() > kPatternBytesMax)
    return absl::InvalidArgumentError("a pattern may have at most 16 KiB");
  Pattern& pattern = compiled_[source];
  if (pattern) return &pattern;
  if (linear_ < kLinearPatternsMax) pattern = LinearPattern(source);
  if (pattern) {
    ++linear_;
    return &pattern;
  }
  ASSIGN_OR_RETURN(pattern, BacktrackingPattern(source, &other_bytes_));
  if (other_bytes_ <= kOtherPatternsMemoryMax) return &pattern;
  return absl::InvalidArgumentError("the patterns of this schema need too much memory");
}

size_t SchemaPatterns::memory_bytes_max() const {
  return linear_ * kPatternMemoryMax + other_bytes_;
}

}  // namespace values
