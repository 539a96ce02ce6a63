// SPDX-License-Identifier: Apache-2.0

#include "base/values/check.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "base/utf8.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace values {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// "LINE/path: reason", or "ok".
std::string Verdict(Language language, const std::string& value, const std::string& schema) {
  const auto compiled = schema.empty() ? nullptr : Schema::Compile(schema).value();
  const std::optional<Mistake> mistake = CheckValue(value, language, compiled.get());
  return mistake ? absl::StrCat(mistake->line, mistake->path, ": ", mistake->reason) : "ok";
}

std::string Json(const std::string& value, const std::string& schema = "") {
  return Verdict(Language::kJson, value, schema);
}
std::string Yaml(const std::string& value, const std::string& schema = "") {
  return Verdict(Language::kYaml, value, schema);
}
std::string Properties(const std::string& value, const std::string& schema = "") {
  return Verdict(Language::kProperties, value, schema);
}

TEST(CheckTest, NamesTheUsualSlips) {
  EXPECT_THAT(Yaml("db:\n\thost: a\n"), HasSubstr("this line has tabs"));
  EXPECT_THAT(Yaml("db:\r\n  a: 1\r\n \tb: 2\r\n"), HasSubstr("this line has tabs"));
  EXPECT_THAT(Yaml("db:\t@\n"), testing::Not(HasSubstr("this line has tabs")));
  EXPECT_THAT(Json("{\n  // why\n}"), HasSubstr("no comments"));
  EXPECT_THAT(Json(R"({"a": 1 /* why */})"), HasSubstr("no comments"));
  EXPECT_THAT(Json("{'a': 1}"), HasSubstr("double quotes"));
  EXPECT_THAT(Json("[1,\n]"), HasSubstr("no comma after"));
  for (const char* value : {"host = \"a\"\npool = 2\n", "HOST=a\nPOOL=2\n"})
    EXPECT_THAT(Verdict(Language::kNone, value, "type: object"), HasSubstr("as JSON or YAML"));
}

// In each copy, $0 is its number and $1 that of the next.
std::string Copies(int count, const char* pattern) {
  std::string text;
  for (int i = 0; i < count; ++i) absl::SubstituteAndAppend(&text, pattern, i, i + 1);
  return text;
}

constexpr char kDatabase[] = R"(
required: [db]
properties:
  db:
    required: [pool]
    properties:
      pool: {type: integer, maximum: 100}
      name: {type: string, maxLength: 4}
      tls: {type: boolean}
      hosts: {type: array, items: {format: hostname}}
)";

TEST(CheckValue, TakesTheLanguageFromTheName) {
  EXPECT_EQ(LanguageOfName("/a/b.JSON"), Language::kJson);
  EXPECT_EQ(LanguageOfName("b.yml"), Language::kYaml);
  EXPECT_EQ(LanguageOfName("b.properties"), Language::kProperties);
  EXPECT_EQ(LanguageOfName("a.json/b"), Language::kNone);
  EXPECT_EQ(Verdict(Language::kNone, "{", ""), "ok");
  EXPECT_EQ(Verdict(Language::kNone, "7\n", "maximum: 5"), "1: must be at most 5");
  EXPECT_EQ(Verdict(Language::kNone, "info", "enum: [info]"), "ok");
}

TEST(CheckValue, FindsBrokenSyntax) {
  EXPECT_THAT(Json("{\n\"a\": 1,\n}"), StartsWith("3: not valid JSON"));
  EXPECT_THAT(Json(std::string("{}\0x", 4)), HasSubstr("zero byte"));
  EXPECT_THAT(Yaml("a: 1\n b: 2"), StartsWith("2: not valid YAML"));
  EXPECT_THAT(Yaml("a: &x 1\n---\nb: *x"), StartsWith("3: not valid YAML"));
  EXPECT_THAT(Properties("a=1\\\n 2\nb=C:\\users"), StartsWith("3: not valid properties"));
  EXPECT_EQ(Yaml(" \n"), "0: is empty");
  EXPECT_EQ(Yaml("# later"), "ok");
  EXPECT_EQ(Yaml("# later", kDatabase), "0: lacks the property db");
}

TEST(CheckValue, NamesTheSamePlaceInEachLanguage) {
  const std::string expected = "2/db/pool: must be at most 100";
  EXPECT_EQ(Json("\xef\xbb\xbf{\"db\": {\r\n\"pool\": 101\n}}", kDatabase), expected);
  EXPECT_EQ(Yaml("db:\r\n  pool: 101\r\n", kDatabase), expected);
  EXPECT_EQ(Properties("# pool\r\ndb.pool : 1\\\r\n  01 \r\n", kDatabase), expected);
}

TEST(CheckValue, AppliesEachKeyword) {
  const std::vector<std::vector<const char*>> cases = {
      // The schema, a good value, a bad one, and what is said about it.
      {"type: [integer, 'null']", "1.0", "1.5", ": must be an integer or null"},
      {"enum: [a, 1]", "1.0", "true", R"(: must be one of "a", 1)"},
      {"const: 9007199254740993", "9007199254740993", "9007199254740992",
       ": must be 9007199254740993"},
      {"const: {a: [1]}", "a: [1]", "a: [2]", ": must be the schema's object"},
      {"minimum: 1000000", "1e6", ".nan", ": must be at least 1000000"},
      {"exclusiveMinimum: 0", "0.1", "0", ": must be more than 0"},
      {"exclusiveMaximum: 0.5", "0", "0.5", ": must be less than 0.5"},
      {"multipleOf: 2", "-4", "4.5", ": must be a multiple of 2"},
      {"multipleOf: 2.0", "4", "4000000000000001", ": must be a multiple of 2"},
      {"multipleOf: 0.01", "19.99", "19.995", ": must be a multiple of 0.01"},
      {"minLength: 2", "ab", "é", ": must have at least 2 characters"},
      {"maxLength: 1", "é", R"("a\0b")", ": must have at most 1 character"},
      {R"(pattern: ^\u00e9+$)", "éé", "e", R"(: must match ^\u00e9+$)"},
      {"items: {type: integer}", "[1]", "[1, a]", "/1: must be an integer"},
      {"{items: [true], additionalItems: false}", "[1]", "[1, 2]", "/1: is not allowed"},
      {"contains: {const: 2}", "[1, 2]", "[1]", ": lacks an item"},
      {"minItems: 1", "[1]", "[]", ": must have at least 1 item"},
      {"maxItems: 0", "[]", "[1]", ": must have at most 0 items"},
      {"uniqueItems: true", "[1, '1']", "[[1], 2, [1.0]]", ": must have unique items, but 0 and 2"},
      {"minProperties: 1", "a: 1", "{}", ": must have at least 1 property"},
      {"maxProperties: 0", "{}", "a: 1", ": must have at most 0 properties"},
      {"{patternProperties: {^a: true}, additionalProperties: false}", "ab: 1", "b/~: 1",
       "/b~1~0: is not allowed"},
      {"propertyNames: {maxLength: 1}", "a: 1", "ab: 1", "/ab: its name must have at most 1"},
      {"dependencies: {a: [b]}", "b: 1", "a: 1", ": lacks the property b, which a needs"},
      {"dependencies: {a: {required: [b]}}", "c: 1", "a: 1", ": lacks the property b"},
      {"allOf: [{minimum: 1}, {maximum: 2}]", "2", "0", ": must be at least 1"},
      {"anyOf: [{type: string}, {maximum: 2}]", "a", "3", ": must be at most 2"},
      {"anyOf: [{const: 1}, {const: 2}]", "2", "3", ": must be 1, or must be 2"},
      {"oneOf: [{minimum: 1}, {maximum: 2}]", "3", "2", ": fits more than one"},
      {"not: {const: 1}", "2", "1", ": is ruled out"},
      {"{if: {minimum: 5}, then: {const: 7}, else: {const: 1}}", "7", "2", ": must be 1"},
      {"{type: array, items: {$ref: '#'}}", "[[]]", "[[1]]", "/0/0: must be an array"},
      {"{$ref: '#/$defs/a~1%20b', $defs: {a/ b: {const: 1}}}", "1", "2", ": must be 1"},
      {"pattern: ^(?!a)", "b", "a", ": must match"},
      {"{minimum: 1, exclusiveMinimum: true}", "2", "1", ": must be more than 1"},
      {"{prefixItems: [true], items: false}", "[1]", "[1, 2]", "/1: is not allowed"},
      {"{contains: true, maxContains: 1}", "[1]", "[1, 2]", ": has too many items"},
      {"{allOf: [prefixItems: [true]], unevaluatedItems: false}", "[1]", "[1, 2]", "/1: is not"},
      {"{anyOf: [true, properties: {a: {const: 1}}], unevaluatedProperties: false}", "a: 1", "a: 2",
       "/a: is not allowed"},
      {"{$ref: 'b#c', $defs: {a: {$id: b, $anchor: c, minimum: 1}}}", "1", "0", ": must be at"},
      {"{$dynamicAnchor: a, maximum: 1, $ref: b, $defs: {b: {$id: b, $dynamicAnchor: a, "
       "items: {$dynamicRef: '#a'}}}}",
       "[1]", "[2]", "/0: must be at most 1"},
      {"format: date", "2024-02-29", "2023-02-29", ": must have the format date"},
      {"format: date-time", "2024-01-01T10:00:00Z", "2024-01-01T10:00:00", ": must have the"},
      {"format: email", "a.b@example.com", "a..b@example.com", ": must have the"},
      {"format: ipv4", "192.0.2.1", "192.0.2.256", ": must have the"},
      {"format: uri", "http://[::1]:80/a?b#c", "http://a:b/", ": must have the"},
      {"format: uuid", "00000000-0000-0000-0000-00000000000a", "0-0", ": must have the"},
  };
  for (const auto& one : cases) {
    EXPECT_EQ(Yaml(one[1], one[0]), "ok") << one[0];
    EXPECT_THAT(Yaml(one[2], one[0]), StartsWith(absl::StrCat(1, one[3]))) << one[0];
  }
}

TEST(CheckValue, TypesYamlScalarsAsTheLibrariesDo) {
  EXPECT_EQ(Yaml("[010, 0x8, 0o10, +8, 0_8, !!int '8']", "items: {const: 8}"), "ok");
  EXPECT_EQ(Yaml("db: {pool: 1, tls: on, name: no}", kDatabase), "ok");
  EXPECT_EQ(Yaml("'1'", "type: integer"), "1: must be an integer");
  EXPECT_EQ(Yaml("1.10", "type: string"), "1: must be a string. Put it in quotes");
  EXPECT_EQ(Yaml("${POOL:1}", "type: integer"), "1: must be an integer, not a placeholder");
  EXPECT_EQ(Yaml("db: !Database {pool: 1, other: !env HOST}", kDatabase), "ok");
  EXPECT_THAT(Yaml("!x 500", "not: {minimum: 100}"), StartsWith("1: has a tag"));
  EXPECT_EQ(Yaml("a: {{name}}"), "ok");
  EXPECT_THAT(Yaml("a: {{name}}", "true"), HasSubstr("not a name"));
}

TEST(CheckValue, FollowsMergeKeys) {
  const std::string anchors = "a: &a {pool: 500}\nb: &b {pool: 5}\n";
  EXPECT_EQ(Yaml(anchors + "db: {<<: *a}", kDatabase), "1/db/pool: must be at most 100");
  EXPECT_EQ(Yaml(anchors + "db: {pool: 1, <<: *a}", kDatabase), "ok");
  EXPECT_EQ(Yaml(anchors + "db: {<<: [*b, *a]}", kDatabase), "ok");
  EXPECT_THAT(Yaml(anchors + "db: {<<: *b, <<: *a}", kDatabase), HasSubstr("twice"));
}

TEST(CheckValue, RefusesRepeatedKeys) {
  EXPECT_EQ(Json("{\"a\": 1,\n\"\\u0061\": 2}"), "2: has the property a twice");
  EXPECT_EQ(Yaml("&k a: 1\n*k : 2"), "2: has the property a twice");
  EXPECT_EQ(Properties("db.pool=500\ndb[pool]=1", kDatabase), "2/db/pool: is set twice");
  EXPECT_EQ(Properties("a=1\na=2"), "ok");
}

TEST(CheckValue, LaysAProfileOverTheFirstDocument) {
  const std::string first = "db: {pool: 1}\n---\n";
  const std::string profile = first + "spring.config: {activate: {on-profile: test}}\n";
  EXPECT_EQ(Yaml(first, kDatabase), "ok");
  EXPECT_EQ(Yaml(first + "db: {tls: true}", kDatabase), "3/db: lacks the property pool");
  EXPECT_EQ(Yaml(profile + "db: {tls: true}", kDatabase), "ok");
  EXPECT_EQ(Yaml(profile + "db: {pool: 500}", kDatabase), "4/db/pool: must be at most 100");
  EXPECT_EQ(Properties("db.pool=1\n#---\nspring.profiles=a\ndb.tls=7", kDatabase),
            "4/db/tls: must be a boolean");
}

TEST(CheckValue, LetsTheSchemaDivideTheNamesOfProperties) {
  EXPECT_EQ(Properties("db.pool=1\ndb.name=1234\nlog=a\nlog.level=b", kDatabase), "ok");
  EXPECT_EQ(Properties("a.b=010", "properties: {a.b: {maximum: 9}}"), "1/a.b: must be at most 9");
  EXPECT_EQ(Properties("level.a.b=2", "properties: {level: {additionalProperties: {const: 1}}}"),
            "1/level/a.b: must be 1");
  EXPECT_EQ(Properties("db.pool=1\n" + Copies(12, "db.hosts[$0]=h$1\n"), kDatabase), "ok");
  EXPECT_EQ(Properties("db.hosts[1]=a", kDatabase), "1/db/hosts: lacks the item 0");
  EXPECT_EQ(Properties("db=1\ndb.pool=1", kDatabase), "2/db: has both a value and parts");
  EXPECT_EQ(Properties("a=1", "properties: {a: {oneOf: [{type: integer}, {type: string}]}}"), "ok");
}

TEST(CheckValue, ReadsOtherEncodings) {
  EXPECT_EQ(Properties("a=\xe9\\ud83d\\ude00", "properties: {a: {const: é😀}}"), "ok");
  EXPECT_EQ(Json(std::string("\xff\xfe[\0]\0", 6), "type: array"), "ok");
  EXPECT_EQ(Json("\xfe\xff["), "0: not valid UTF-16");
  EXPECT_THAT(Yaml("a: \xe9\n\n"), HasSubstr("UTF-8"));
}

TEST(CheckValue, QuotesNoValuesAndStaysShort) {
  for (const std::string& verdict :
       {Json("[4711e999]"), Json("\"4711"), Yaml("a: *4711"), Yaml("4711", "enum: [1]"),
        Json("{\"" + Copies(900, "é\\n") + "\": 4711}", "additionalProperties: false")}) {
    EXPECT_NE(verdict, "ok");
    EXPECT_EQ(verdict.find("4711"), std::string::npos) << verdict;
    EXPECT_TRUE(base::IsUtf8(verdict) && verdict.size() < 200) << verdict;
  }
}

TEST(CheckValue, BoundsTheValue) {
  EXPECT_EQ(Json(Copies(100, "[") + Copies(100, "]")), "ok");
  EXPECT_THAT(Json(Copies(101, "[")), HasSubstr("100 levels"));
  EXPECT_THAT(Yaml(Copies(100'000, "[")), HasSubstr("100 levels"));
  EXPECT_THAT(Yaml("- &0 x\n" + Copies(200, "- &$1 [*$0]\n")), HasSubstr("100 levels"));
  EXPECT_THAT(Properties(Copies(200, "[0]"), "true"), HasSubstr("100 levels"));
  EXPECT_THAT(Yaml("- &0 x\n" + Copies(60, "- &$1 [*$0, *$0]\n")), HasSubstr("its aliases"));
  EXPECT_THAT(Yaml("&a [*a]"), HasSubstr("its own anchor"));
  EXPECT_THAT(Yaml(Copies(200, "%TAG !$0! x\n")), HasSubstr("directives"));
  EXPECT_THAT(Json("[" + Copies(200'000, "0,")), HasSubstr("200000 values"));
  EXPECT_THAT(Json(std::string(5 << 20, '1')), HasSubstr("4 MiB"));
}

TEST(CheckValue, BoundsTheWork) {
  const std::string doubling =
      "definitions:\n d40: false\n" +
      Copies(40, " d$0: {anyOf: [$$ref: '#/definitions/d$1', $$ref: '#/definitions/d$1']}\n");
  EXPECT_THAT(Json("1", doubling + "not: {$ref: '#/definitions/d0'}"), HasSubstr("too many steps"));
  EXPECT_THAT(Yaml(std::string(99, 'a') + "b", "not: {pattern: '^(?=a)(a+)+$'}"),
              HasSubstr("too many steps"));
  EXPECT_EQ(Json("[" + Copies(50'000, "$0,") + "-1]", "uniqueItems: true"), "ok");
  EXPECT_EQ(Yaml(std::string(1 << 20, 'a') + "b", "pattern: ^(a+)+$"), "1: must match ^(a+)+$");
}

}  // namespace

}  // namespace values
