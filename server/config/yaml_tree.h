// SPDX-License-Identifier: Apache-2.0
//
// yaml_tree.h: parses YAML or JSON into a tree of limited size.
//
// Threads: any.
// Errors: InvalidArgument; the text names the line, or the limit.

#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace server {

// The limits apply to the tree in which each alias is replaced by what it names. So a walk through
// the tree takes little time, and a recursive one takes little stack.
inline constexpr size_t kYamlBytesMax = 256 << 10;
inline constexpr size_t kYamlNodesMax = 10'000;
inline constexpr size_t kYamlDepthMax = 32;

struct YamlNode {
  enum class Kind { kNull, kScalar, kList, kMap };

  Kind kind = Kind::kNull;
  // Counted from 1.
  int line = 0;
  std::string text;
  // The key `<<`, without quotes.
  bool is_merge_key = false;
  bool has_alias = false;
  // In a map, keys and values take turns. An alias is the same node as its anchor.
  std::vector<std::shared_ptr<const YamlNode>> children;
};

struct YamlFile {
  // The first document. Never null.
  std::shared_ptr<const YamlNode> root;
  // True if more than comments and empty documents follow it.
  bool has_more = false;
};

absl::StatusOr<YamlFile> ParseYaml(const std::string& text);

}  // namespace server
