// SPDX-License-Identifier: Apache-2.0

#include "base/values/schema.h"

#include <string>
#include <utility>
#include <vector>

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

TEST(Schema, ListsWhatChecksNothing) {
  const std::pair<const char*, const char*> cases[] = {
      {"items:\n  maximun: 1",
       "line 2, /items/maximun: is not a keyword that is checked; did you mean maximum?"},
      {"format: iri", "not a format"},
      {"{$schema: 'https://json-schema.org/draft/2020-12/schema', format: uri}", "only a note"},
      {"{$schema: 'http://json-schema.org/draft-04/schema', const: 1}", "another draft"},
      {"{$schema: 'http://json-schema.org/draft-07/schema', items: {$ref: '#', maximum: 1}}",
       "no effect beside $ref"},
      {"then: false", "no effect without if"},
      {"additionalItems: false", "no effect unless items"},
  };
  for (const auto& [text, expected] : cases) {
    const auto schema = Schema::Compile(text).value();
    EXPECT_THAT(schema->unchecked(), testing::ElementsAre(testing::HasSubstr(expected)));
    EXPECT_FALSE(Schema::IsBasic(text)) << text;
  }
  EXPECT_TRUE(Schema::IsBasic("{items: {$ref: '#', title: a}, pattern: a}"));
  EXPECT_FALSE(Schema::IsBasic("definitions: {unused: {format: int32}}"));
}

TEST(Schema, RefusesWhatHasNoMeaning) {
  std::string subschemas = "allOf:";
  for (int i = 0; i < 30'000; ++i) subschemas += "\n- true";
  const std::vector<std::pair<std::string, const char*>> cases = {
      {"$schema: http://json-schema.org/draft-03/schema", "must name draft 4"},
      {"$ref: other.json#/a", "fetches nothing"},
      {"$ref: '#/a'", "the schema has no #/a"},
      {"$ref: '#'", "circle"},
      {"anyOf: [{not: {$ref: '#'}}]", "circle"},
      {"patternProperties: {'(': true}", "no valid pattern"},
      {"type: int", "/type: must be array"},
      {"required: true", "array of names"},
      {"exclusiveMinimum: a", "must be a number"},
      {"multipleOf: 0", "above 0"},
      {"properties: {a: string}", "/properties/a: a schema must be an object"},
      {"{\"a\": 1,\n", "not valid JSON"},
      {"", "exactly one document"},
      {std::string(3 << 20, ' '), "2 MiB"},
      {subschemas, "30000 subschemas"},
  };
  for (const auto& [text, expected] : cases) {
    const absl::Status status = Schema::Compile(text).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << expected;
    EXPECT_THAT(std::string(status.message()), testing::HasSubstr(expected));
  }
}

}  // namespace

}  // namespace values
