// SPDX-License-Identifier: Apache-2.0
//
// json.h: the JSON of Nacos's protocol. Reading is lenient, as Nacos's is: a field that is missing,
// null or of another type counts as empty.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace nacos {

struct Json {
  enum class Kind : uint8_t { kNull, kText, kObject, kList };

  static constexpr size_t kValuesMax = 100'000;
  static constexpr size_t kDepthMax = 16;

  // Errors: InvalidArgument, also beyond the limits.
  static absl::StatusOr<Json> Parse(std::string_view text);

  // An empty value if the object has no such field.
  const Json& operator[](std::string_view field) const;

  // The memory of the tree, which can be many times the size of its text.
  size_t Bytes() const;

  // The name within the parent, if that is an object.
  std::string name;
  // The value of a string, a number or a boolean.
  std::string text;
  // The fields of an object, or the items of a list.
  std::vector<Json> children;
  // Parse sets the kind, so that a reader can tell an empty list from a missing one.
  Kind kind = Kind::kNull;
};

// False for "false", "0", "no" and "off" in any case, as in Spring. `missing` for "".
bool FlagOf(const std::string& text, bool missing);

// Returns a JSON string with its quotes. Invalid bytes become U+FFFD.
std::string JsonText(std::string_view text);
// `values` are JSON already.
std::string JsonList(const std::vector<std::string>& values);

class JsonObject {
 public:
  JsonObject& Text(std::string_view name, std::string_view text) {
    return Raw(name, JsonText(text));
  }
  JsonObject& Number(std::string_view name, int64_t number) {
    return Raw(name, std::to_string(number));
  }
  JsonObject& Flag(std::string_view name, bool flag) { return Raw(name, flag ? "true" : "false"); }
  // `value` is JSON already.
  JsonObject& Raw(std::string_view name, std::string_view value);

  // Leaves the object empty.
  std::string Finish();

 private:
  std::string fields_;
};

}  // namespace nacos
