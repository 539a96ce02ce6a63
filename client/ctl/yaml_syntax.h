// SPDX-License-Identifier: Apache-2.0
//
// yaml_syntax.h: checks YAML.
//
// A text is valid if libyaml or libfyaml reads it. Most applications have a parser like libyaml,
// which allows some things that the standard does not. libfyaml reads all of YAML 1.2.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace client {

struct YamlMistake {
  // From 1.
  size_t line = 0;
  // It does not quote the text.
  std::string cause;
};

std::optional<YamlMistake> FindYamlMistake(std::string_view text);

}  // namespace client
