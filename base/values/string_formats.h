// SPDX-License-Identifier: Apache-2.0
//
// string_formats.h: the values of the keyword "format" that are checked.
//
// Threads: any.

#pragma once

#include <string>
#include <string_view>

namespace values {

using FormatTest = bool (*)(const std::string& text);

// Null for a format that is not checked.
FormatTest FindStringFormat(std::string_view name);

}  // namespace values
