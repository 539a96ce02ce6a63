// SPDX-License-Identifier: Apache-2.0
//
// encoding.h: turns a file, as editors save it, into UTF-8.
//
// Threads: any.

#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/values/language.h"

namespace values {

// Drops a byte order mark, and converts UTF-16 that has one. Properties that are not UTF-8 are
// ISO 8859-1. Other invalid bytes stay, for the parser to report. Empty for broken UTF-16.
std::optional<std::string> DecodeText(std::string_view bytes, Language language);

// Returns false if half of a surrogate pair is missing. That character becomes U+FFFD.
bool AppendUtf16(std::u16string_view units, std::string* text);

}  // namespace values
