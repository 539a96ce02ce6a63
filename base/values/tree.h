// SPDX-License-Identifier: Apache-2.0
//
// tree.h: a value as a schema sees it, whatever its language.
//
// Threads: any may read a finished tree.

#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory_resource>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/values/mistake.h"

namespace values {

struct TreeNode {
  // kTagged is a YAML scalar such as `!env HOST`. Only its reader knows what it means.
  // kUnknown is one that Spring fills in from outside the file. It satisfies each schema.
  enum Kind : uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject, kTagged, kUnknown };

  struct Child {
    // Empty in an array. The tree keeps the bytes.
    std::string_view name;
    size_t line = 0;
    // Aliases share nodes, but form no cycles.
    const TreeNode* node = nullptr;
  };

  bool Is(Kind wanted) const { return kind == wanted || (wanted == kString && is_also_string); }
  bool IsInteger() const;
  // Null unless this is an object with that property.
  const Child* Find(std::string_view name) const;

  Kind kind = kNull;
  // The language leaves the type to the reader: `80` in properties, or `on` in YAML.
  bool is_also_string = false;
  // A YAML scalar without quotes or a tag.
  bool is_plain = false;
  bool truth = false;
  double number = 0;
  // The exact number, if it is written as an integer and fits.
  std::optional<int64_t> integer;
  std::string text;
  // Those of an object are sorted by name.
  std::vector<Child> children;
};

struct TreeDocument {
  const TreeNode* root = nullptr;
  size_t line = 0;
};

struct ValueTree {
  ValueTree() = default;
  ValueTree(const ValueTree&) = delete;
  ValueTree& operator=(const ValueTree&) = delete;

  TreeNode* Add(TreeNode&& node) { return &nodes.emplace_back(std::move(node)); }
  // A copy that lives as long as the tree.
  std::string_view Keep(std::string_view name);

  std::pmr::monotonic_buffer_resource names;
  std::deque<TreeNode> nodes;
  std::vector<TreeDocument> documents;
  // Set if the syntax is valid, but the tree cannot stand for the text.
  std::optional<Mistake> unfit_for_schema;
};

// Sorts the children of an object. A repeated name is a mistake, as readers disagree about it.
std::optional<Mistake> SortProperties(TreeNode* object);

}  // namespace values
