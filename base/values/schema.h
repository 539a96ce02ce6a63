// SPDX-License-Identifier: Apache-2.0
//
// schema.h: a JSON Schema of draft 4 to 2020-12, ready for CheckValue (docs/schemas.md).
//
// Threads: any, also at once.

#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace values {

struct CompiledSchema;

class Schema {
 public:
  static constexpr size_t kTextBytesMax = 2 << 20;

  // A file that a $ref needs.
  struct Wanted {
    std::string address;
    // As the $ref has it.
    std::string written;
    // The address to which the $ref is relative, and that by which its file was loaded.
    std::string base;
    std::string file;
  };
  // It is asked for each $ref to another file, also if that is loaded already.
  using Loader = std::function<absl::StatusOr<std::string>(const Wanted&)>;

  // `text` is JSON or YAML. Without `load`, it must have all that it refers to.
  // Errors: InvalidArgument with the place and the cause.
  static absl::StatusOr<std::shared_ptr<const Schema>> Compile(std::string_view text,
                                                               const Loader& load = nullptr);
  // False if members of format 6 cannot use it.
  static bool IsBasic(std::string_view text);

  Schema(std::unique_ptr<const CompiledSchema> compiled, size_t text_bytes);
  ~Schema();

  const CompiledSchema& compiled() const { return *compiled_; }
  // A high estimate. The caches of its patterns grow with their use.
  size_t memory_bytes() const;
  // The place and the cause, for up to 100 kinds of keywords that check nothing.
  const std::vector<std::string>& unchecked() const;

 private:
  const std::unique_ptr<const CompiledSchema> compiled_;
  const size_t text_bytes_;
};

}  // namespace values
