// SPDX-License-Identifier: Apache-2.0
//
// keywords.h: the keywords that a schema may have, and what their values must look like.
//
// valijson ignores what it does not know, so a misspelled keyword would let everything through.
//
// Threads: any.

#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/values/tree.h"

namespace values {

struct SchemaKeyword {
  enum Value {
    kAnnotation,
    kDraft,
    kId,
    kDefinitions,
    // Those from here on are constraints.
    kReference,
    kType,
    kEnum,
    kConst,
    kNumber,
    kDivisor,
    kCount,
    kFlag,
    kPattern,
    kFormat,
    kNames,
    kSchema,
    kSchemas,
    kItems,
    kProperties,
    kPatternProperties,
    kDependencies,
  };
  // What its subschemas apply to.
  enum Subject { kNothing, kSameValue, kParts };

  bool IsConstraint() const { return value >= kReference; }

  std::string_view name;
  Value value = kAnnotation;
  Subject subject = kNothing;
};

// Checks one property of `schema`, but not the subschemas in it.
// Errors: InvalidArgument if it is unknown, malformed, or has no effect there.
absl::StatusOr<SchemaKeyword> VetKeyword(const TreeNode& schema, const TreeNode::Child& property);

}  // namespace values
