// SPDX-License-Identifier: Apache-2.0
//
// json_error.h: turns the errors of nlohmann's JSON parser into mistakes.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "base/values/mistake.h"

namespace values {

// The parser has stopped with `message` after `bytes_read` bytes of `text`.
Mistake MistakeOfJsonError(std::string_view text, size_t bytes_read, std::string_view message);

// The parser takes a zero byte for the end of the text, and reports nothing.
std::optional<Mistake> FindZeroByteInJson(std::string_view text);

}  // namespace values
