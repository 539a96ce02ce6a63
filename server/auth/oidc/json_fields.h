// SPDX-License-Identifier: Apache-2.0
//
// json_fields.h: reads the JSON of tokens and providers, in which any field may have any type.
//
// Nothing here copies a value: a copy recurses, and the sender chooses the depth.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "nlohmann/json.hpp"

namespace server::oidc {

using Json = nlohmann::json;

// Not an object if the text is not valid.
Json ParseJson(std::string_view text);

// Null if there is no such field.
const Json& FieldOf(const Json& object, std::string_view name);
// Empty unless the field is a string.
std::string TextOf(const Json& object, const std::string& name);
// A number from 0 to 2^53, without its fraction.
std::optional<int64_t> NumberOf(const Json& object, const std::string& name);
// The strings of an array. One string counts as an array with it.
std::vector<std::string> TextsIn(const Json& value);

// A short and printable form of somebody else's text, for errors.
std::string Excerpt(std::string_view text);

}  // namespace server::oidc
