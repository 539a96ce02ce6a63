// SPDX-License-Identifier: Apache-2.0
//
// json_text.h: writes a client's bytes as a JSON string that is safe to show and to search.
//
// Letters of all scripts stay as they are. Characters that a terminal obeys, or that end a line for
// some programs, are escaped, although JSON would allow them. A byte that is not UTF-8 becomes
// U+FFFD.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace server {

// Appends the string with its quotes. It is cut after `escaped_max` bytes of JSON, and then ends
// with "...".
void AppendJsonText(std::string_view bytes, size_t escaped_max, std::string* json);

// Appends "name":"text", cut after `bytes_max`. If the bytes are not UTF-8, "name_hex" follows.
void AppendJsonField(std::string_view name, std::string_view bytes, size_t bytes_max,
                     std::string* json);

}  // namespace server
