// SPDX-License-Identifier: Apache-2.0

#include "base/values/schema.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace values {
namespace {

TEST(Schema, TakesAnnotationsAndPropertiesNamedLikeKeywords) {
  EXPECT_EQ(Schema::Compile(R"({
    "$schema": "http://json-schema.org/draft-07/schema#", "$id": "https://example.com/a",
    "x-owner": "shop", "default": {"$ref": "other.json"},
    "properties": {"$ref": {"$ref": "#", "description": "again"}, "format": true}
  })")
                .status(),
            absl::OkStatus());
}

TEST(Schema, RefusesWhatWouldNotBeChecked) {
  std::string patterns = "allOf:";
  for (int i = 0; i <= 100; ++i) absl::StrAppend(&patterns, "\n- pattern: a", i);
  std::string subschemas = "allOf:";
  for (int i = 0; i < 10'000; ++i) subschemas += "\n- true";
  const std::vector<std::pair<std::string, const char*>> cases = {
      {"items:\n  maximun: 1",
       "line 2, /items/maximun: is not a keyword that is checked; did you mean maximum?"},
      {"definitions: {unused: {prefixItems: []}}", "/prefixItems: is not a keyword"},
      {"$schema: https://json-schema.org/draft/2020-12/schema", "only draft 7"},
      {"format: iri", "only these formats"},
      {"items: {$ref: '#', maximum: 1}", "no effect beside $ref"},
      {"then: false", "no effect without if"},
      {"additionalItems: false", "no effect unless items"},
      {"$ref: other.json#/a", "must point into this schema"},
      {"$ref: '#/a'", "the schema has no #/a"},
      {"{$ref: '#/default', default: {maximun: 1}}", "/default/maximun"},
      {"$ref: '#'", "circle"},
      {"anyOf: [{not: {$ref: '#'}}]", "circle"},
      {"items: {$id: other.json}", "only the whole schema"},
      {"pattern: (?=a)", "no lookaround"},
      {"patternProperties: {'(': true}", "no pattern for RE2"},
      {R"(pattern: \pL{1,500})", "too large a pattern"},
      {"type: int", "/type: must be array"},
      {"required: true", "array of names"},
      {R"(required: ["a\0b"])", "array of names"},
      {"exclusiveMinimum: true", "must be a number"},
      {"multipleOf: 0", "above 0"},
      {"properties: {a: string}", "/properties/a: a schema must be an object"},
      {"{\"a\": 1,\n", "not valid JSON"},
      {"", "exactly one document"},
      {std::string(300 << 10, ' '), "256 KiB"},
      {patterns, "100 different patterns"},
      {subschemas, "10000 subschemas"},
  };
  for (const auto& [text, expected] : cases) {
    const absl::Status status = Schema::Compile(text).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << expected;
    EXPECT_THAT(std::string(status.message()), testing::HasSubstr(expected));
  }
}

}  // namespace

}  // namespace values
