// SPDX-License-Identifier: Apache-2.0

#include "server/http/json_values.h"

#include <vector>

#include "gtest/gtest.h"

namespace server {
namespace {

using Objects = std::vector<std::string>;

// Returns the objects of a body that arrives in pieces of `piece_bytes`.
Objects Cut(const std::string& body, size_t piece_bytes) {
  JsonValues values;
  Objects objects;
  for (size_t at = 0; at < body.size(); at += piece_bytes) {
    const absl::Status status = values.Add(std::string_view(body).substr(at, piece_bytes),
                                           [&](std::string json) { objects.push_back(json); });
    EXPECT_TRUE(status.ok()) << status;
  }
  EXPECT_TRUE(values.End().ok());
  EXPECT_EQ(values.bytes(), 0u);
  return objects;
}

TEST(JsonValuesTest, CutsTheBodyWhereverItIsSplit) {
  const Objects objects = {"{}", R"({"a":{"b":[{"c":1},{}]}})", R"({"brace in a string":"}\"}\\"})",
                           R"({ "d" : "\\" })"};
  const std::string body =
      " \n" + objects[0] + objects[1] + "\r\n\t" + objects[2] + objects[3] + "\n";
  for (size_t piece_bytes = 1; piece_bytes <= body.size(); ++piece_bytes) {
    EXPECT_EQ(Cut(body, piece_bytes), objects) << piece_bytes;
  }
}

TEST(JsonValuesTest, RefusesWhatIsNoObject) {
  struct Case {
    const char* body;
    const char* message;
  };
  for (const Case& wrong : {
           Case{"[]", "proto: syntax error: unexpected token ["},
           Case{"null", "proto: syntax error: unexpected token n"},
           Case{"key=x", "invalid character 'k' looking for beginning of value"},
           Case{"}", "invalid character '}' looking for beginning of value"},
       }) {
    JsonValues values;
    const absl::Status status = values.Add(wrong.body, [](std::string) { FAIL(); });
    EXPECT_EQ(status, absl::InvalidArgumentError(wrong.message));
  }
}

TEST(JsonValuesTest, ReportsAnIncompleteBody) {
  for (const char* body : {"{", R"({"a":1)", R"({"a":"}")", R"({"a":{})"}) {
    JsonValues values;
    ASSERT_TRUE(values.Add(body, [](std::string) { FAIL(); }).ok());
    EXPECT_EQ(values.End(), absl::InvalidArgumentError("unexpected EOF")) << body;
    EXPECT_EQ(values.bytes(), std::string(body).size());
  }
}

TEST(JsonValuesTest, LimitsTheNesting) {
  const auto nested = [](int levels) {
    return "{\"a\":" + std::string(levels - 1, '[') + std::string(levels - 1, ']') + "}";
  };
  EXPECT_EQ(Cut(nested(JsonValues::kNestingMax), 7).size(), 1u);
  JsonValues values;
  EXPECT_EQ(values.Add(nested(JsonValues::kNestingMax + 1), [](std::string) { FAIL(); }),
            absl::InvalidArgumentError(
                "datum: the request is nested too deeply; the limit is 90 levels"));
}

// Protobuf's parser takes strings in single quotes, and is quadratic in the depth.
TEST(JsonValuesTest, QuotesOfTheOtherKindDoNotHideNesting) {
  for (const char* begin : {R"({'"':1,a:)", R"({"'":1,a:)", R"({'\'"':1,a:)"}) {
    const absl::Status status =
        JsonValues().Add(begin + std::string(JsonValues::kNestingMax, '['), [](std::string) {});
    EXPECT_EQ(status.message(), "datum: the request is nested too deeply; the limit is 90 levels");
  }
}

TEST(JsonValuesTest, NeedsLittleMoreMemoryThanTheObjectWhateverItsFirstPiece) {
  const std::string piece(16 << 10, ' ');
  for (const size_t first_bytes : {1, 5'000, 15'000}) {
    JsonValues values;
    ASSERT_TRUE(values.Add("{" + piece.substr(0, first_bytes), [](std::string) {}).ok());
    while (values.bytes() < (1 << 20)) {
      ASSERT_TRUE(values.Add(piece, [](std::string) {}).ok());
      ASSERT_LE(values.memory_bytes(), values.bytes() + values.bytes() / 8);
    }
  }
}

}  // namespace
}  // namespace server
