// SPDX-License-Identifier: Apache-2.0
//
// keywords.h: the keywords of each draft of JSON Schema, and what their values must look like.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/values/tree.h"

namespace values {

// A schema that names no draft may use the keywords of all.
enum class Draft : uint8_t { k4, k6, k7, k2019, k2020, kAny };

// For the value of $schema.
std::optional<Draft> DraftOf(const std::string& address);

struct Keyword {
  // A subschema applies its rules in this order.
  enum Id : uint8_t {
    kNote,
    kRef,
    kDynamicRef,
    kConst,
    kEnum,
    kType,
    kAllOf,
    kAnyOf,
    kContains,
    kDependencies,
    kFormat,
    kPrefixItems,
    kItems,
    kIf,
    kExclusiveMaximum,
    kMaximum,
    kMaxItems,
    kMaxLength,
    kMaxProperties,
    kExclusiveMinimum,
    kMinimum,
    kMinItems,
    kMinLength,
    kMinProperties,
    kMultipleOf,
    kNot,
    kOneOf,
    kPattern,
    kProperties,
    kPatternProperties,
    kAdditionalProperties,
    kPropertyNames,
    kRequired,
    kUniqueItems,
    kUnevaluatedItems,
    kUnevaluatedProperties,
    // Those from here on only serve another rule.
    kThen,
    kElse,
    kMinContains,
    kMaxContains,
  };
  enum Shape : uint8_t {
    kAnything,
    kText,
    kTypes,
    kList,
    kNumber,
    kDivisor,
    kCount,
    kFlag,
    kNames,
    // Those from here on have subschemas.
    kSchema,
    kSchemas,
    kSchemaMap,
  };
  // What its subschemas apply to.
  enum Subject : uint8_t { kNothing, kSameValue, kParts };

  std::string_view name;
  Id id = kNote;
  Shape shape = kAnything;
  Subject subject = kNothing;
  Draft first = Draft::k4;
  Draft last = Draft::k2020;
};

// Null if the draft has no such keyword. The value decides between two meanings of one name.
const Keyword* FindKeyword(const TreeNode::Child& property, Draft draft);
// Why FindKeyword has returned null.
std::string WhyUnknown(const TreeNode::Child& property);
// Says why `value` lacks the shape, or returns "". It does not look into subschemas.
std::string ProblemOfValue(Keyword::Shape shape, const TreeNode& value);

// The values of `type`, as bits.
enum JsonType : uint8_t {
  kArrayType = 1,
  kBooleanType = 2,
  kIntegerType = 4,
  kNullType = 8,
  kNumberType = 16,
  kObjectType = 32,
  kStringType = 64,
};

// The JsonType bits that a value of `type` names. 0 if the value is not valid.
unsigned TypesNamedBy(const TreeNode& value);
unsigned TypesOf(const TreeNode& node);
// "an integer or null"
std::string NamesOfTypes(unsigned types);

}  // namespace values
