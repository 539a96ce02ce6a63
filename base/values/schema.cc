// SPDX-License-Identifier: Apache-2.0

#include "base/values/schema.h"

#include <utility>

#include "base/status.h"
#include "base/values/compiled_schema.h"

namespace values {

absl::StatusOr<std::shared_ptr<const Schema>> Schema::Compile(std::string_view text,
                                                              const Loader& load) {
  if (text.size() > kTextBytesMax)
    return absl::InvalidArgumentError("a schema may have at most 2 MiB, with all its files");
  auto compiled = std::make_unique<CompiledSchema>();
  RETURN_IF_ERROR(CompileText(text, load, compiled.get()));
  return std::make_shared<const Schema>(std::move(compiled), text.size());
}

Schema::Schema(std::unique_ptr<const CompiledSchema> compiled, size_t text_bytes)
    : compiled_(std::move(compiled)), text_bytes_(text_bytes) {}

Schema::~Schema() = default;

size_t Schema::memory_bytes() const {
  // With its entry in its parent, and its rule.
  constexpr size_t kNodeBytes = 256;
  size_t bytes = 2 * text_bytes_ + compiled_->patterns.memory_bytes_max();
  for (const ValueTree& source : compiled_->sources) bytes += kNodeBytes * source.nodes.size();
  return bytes;
}

const std::vector<std::string>& Schema::unchecked() const { return compiled_->unchecked; }

bool Schema::IsBasic(std::string_view text) {
  CompiledSchema schema = {.is_basic = true};
  return text.size() <= 256 << 10 && CompileText(text, nullptr, &schema).ok() && schema.is_basic &&
         schema.unchecked.empty() && schema.sources.size() == 1 &&
         schema.subschemas.size() <= 10'000 && schema.patterns.are_all_linear();
}

}  // namespace values
