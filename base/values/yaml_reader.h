// SPDX-License-Identifier: Apache-2.0
//
// yaml_reader.h: reads YAML into a tree, with its aliases and merge keys.
//
// Threads: any.

#pragma once

#include <optional>
#include <string_view>

#include "base/values/tree.h"

namespace values {

// Leaves out empty documents.
std::optional<Mistake> ReadYamlTree(std::string_view text, ValueTree* tree);

// For a text whose name tells no language. libyaml alone would refuse some JSON.
std::optional<Mistake> ReadJsonOrYamlTree(std::string_view text, ValueTree* tree);

}  // namespace values
