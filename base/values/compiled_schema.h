// SPDX-License-Identifier: Apache-2.0
//
// compiled_schema.h: the inside of a Schema.
//
// Threads: any may read it.

#pragma once

#include <deque>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/values/schema.h"
#include "base/values/subschema.h"

namespace values {

// A bundle is {"$files": {ADDRESS: TEXT}}. Its first file has the empty address.
inline constexpr char kBundleName[] = "$files";

struct CompiledSchema {
  // The rules point into them.
  std::deque<ValueTree> sources;
  std::deque<Resource> resources;
  // The first is the root.
  std::deque<Subschema> subschemas;
  SchemaPatterns patterns;
  std::vector<std::string> unchecked;
  // Schema::IsBasic sets this before compiling. The compiler then also compiles unused definitions,
  // and clears the flag at a keyword that members of format 6 refuse.
  bool is_basic = false;
};

// Errors: those of Schema::Compile.
absl::Status CompileText(std::string_view text, const Schema::Loader& load, CompiledSchema* schema);

}  // namespace values
