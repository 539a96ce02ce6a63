// SPDX-License-Identifier: Apache-2.0
//
// schema.h: a JSON Schema of draft 7, ready for CheckValue. docs/schemas.md lists its keywords.
//
// Threads: any, also at once.

#pragma once

#include <memory>
#include <string_view>

#include "absl/status/statusor.h"

namespace values {

struct CompiledSchema;

class Schema {
 public:
  // `text` is JSON or YAML of at most 256 KiB.
  // Errors: InvalidArgument with the place and the cause, also for a constraint that is not
  // checked.
  static absl::StatusOr<std::shared_ptr<const Schema>> Compile(std::string_view text);

  Schema(std::unique_ptr<const CompiledSchema> compiled, size_t text_bytes);
  ~Schema();

  const CompiledSchema& compiled() const { return *compiled_; }
  // A high estimate. The caches of its patterns grow with their use.
  size_t memory_bytes() const { return memory_bytes_; }

 private:
  const std::unique_ptr<const CompiledSchema> compiled_;
  const size_t memory_bytes_;
};

}  // namespace values
