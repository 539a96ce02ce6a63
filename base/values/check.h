// SPDX-License-Identifier: Apache-2.0
//
// check.h: checks a value's syntax, and its schema. docs/schemas.md has the rules.
//
// A reader turns the value into a tree (tree.h), to which validation.h applies the schema.
//
// Threads: any, but no event loop. Errors: a value beyond bounds.h is a mistake like any other.

#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/values/language.h"
#include "base/values/mistake.h"
#include "base/values/schema.h"

namespace values {

// Returns one mistake, if there are any. If `schema` is null, it checks only the syntax.
// Language::kNone has no syntax, but a schema reads it as JSON or YAML.
std::optional<Mistake> CheckValue(std::string_view value, Language language, const Schema* schema);

struct SpringFile {
  std::string value;
  Language language = Language::kNone;
};

// Checks what Spring Boot binds from the last file, when that lies over the others. `profile` is
// the one in its name, or empty.
std::optional<Mistake> CheckAsSpring(const std::vector<SpringFile>& files, std::string_view profile,
                                     const Schema& schema);

}  // namespace values
