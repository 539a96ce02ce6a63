// SPDX-License-Identifier: Apache-2.0
//
// compiled_schema.h: the inside of a Schema. docs/adr/0014 says which part valijson has in it.
//
// Threads: any may read it.

#pragma once

#include <deque>

#include "absl/status/status.h"
#include "base/values/outline.h"
#include "base/values/patterns.h"
#include "base/values/tree.h"
#include "valijson/schema.hpp"

namespace values {

struct CompiledSchema {
  // The outlines point into it.
  ValueTree source;
  // The root, and then the definitions and other targets of $ref.
  std::deque<valijson::Schema> targets;
  // The title of each valijson::Subschema is its index here. The first is the root's.
  std::deque<Outline> outlines;
  SchemaPatterns patterns;
};

// Fills in `schema` from the one document of its source. Errors: those of Schema::Compile.
absl::Status CompileSource(CompiledSchema* schema);

}  // namespace values
