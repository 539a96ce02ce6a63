// SPDX-License-Identifier: Apache-2.0

#include "base/values/schema.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/values/compiled_schema.h"
#include "base/values/encoding.h"
#include "base/values/yaml_reader.h"

namespace values {

absl::StatusOr<std::shared_ptr<const Schema>> Schema::Compile(std::string_view text) {
  constexpr size_t kTextBytesMax = 256 << 10;
  if (text.size() > kTextBytesMax)
    return absl::InvalidArgumentError("a schema may have at most 256 KiB");
  const std::optional<std::string> decoded = DecodeText(text, Language::kNone);
  if (!decoded.has_value()) return absl::InvalidArgumentError("not valid UTF-16");
  auto compiled = std::make_unique<CompiledSchema>();
  std::optional<Mistake> mistake = ReadJsonOrYamlTree(*decoded, &compiled->source);
  if (!mistake.has_value()) mistake = compiled->source.unfit_for_schema;
  if (mistake.has_value()) {
    return absl::InvalidArgumentError(absl::StrCat("line ", mistake->line, ": ", mistake->reason));
  }
  if (compiled->source.documents.size() != 1)
    return absl::InvalidArgumentError("a schema must have exactly one document");
  RETURN_IF_ERROR(CompileSource(compiled.get()));
  return std::make_shared<const Schema>(std::move(compiled), text.size());
}

Schema::Schema(std::unique_ptr<const CompiledSchema> compiled, size_t text_bytes)
    : compiled_(std::move(compiled)),
      // Two bytes of text can make a node.
      memory_bytes_(64 * text_bytes + compiled_->patterns.memory_bytes_max()) {}

Schema::~Schema() = default;

}  // namespace values
