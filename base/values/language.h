// SPDX-License-Identifier: Apache-2.0
//
// language.h: the languages whose syntax Datum can check.
//
// Threads: any.

#pragma once

#include <string_view>

namespace values {

enum class Language { kNone, kJson, kYaml, kProperties };

// By the ending of the name, in any case.
Language LanguageOfName(std::string_view key);

}  // namespace values
