// SPDX-License-Identifier: Apache-2.0
//
// yaml_syntax.h: checks YAML.
//
// A text is valid if libyaml or libfyaml reads it. Most applications have a parser like libyaml,
// which allows some things that the standard does not. libfyaml reads all of YAML 1.2.
//
// Threads: any.

#pragma once

#include <optional>
#include <string_view>

#include "base/values/mistake.h"

namespace client {

std::optional<values::Mistake> FindYamlMistake(std::string_view text);

}  // namespace client
