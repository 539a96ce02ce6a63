// SPDX-License-Identifier: Apache-2.0
//
// permission_tree.h: etcd's verdict on a range whose end is not above its key.
//
// Such a range has no keys, but a Txn is refused without the right to it. etcd looks for a
// permission that has the key, in a red-black tree, and skips subtrees by the range's end. So its
// verdict depends on the shape of the tree, and this class builds the same shape.
//
// Threads: like a std::vector.

#pragma once

#include <array>
#include <memory>
#include <string_view>

#include "store/auth/key_set.h"

namespace server {

class PermissionTree {
 public:
  void Insert(store::KeySpan span);
  // Requires: range_end <= key.
  bool AllowsEmptyRange(std::string_view key, std::string_view range_end) const {
    return Finds(root_, key, range_end);
  }

 private:
  struct Node;
  using Link = std::unique_ptr<Node>;
  struct Node {
    store::KeySpan span;
    bool red = true;
    // Left and right.
    std::array<Link, 2> children;
  };

  static void InsertBelow(Link* top, store::KeySpan span);
  // Makes the child on this side the top.
  static void Lift(Link* top, bool side);
  static bool Finds(const Link& node, std::string_view key, std::string_view range_end);

  Link root_;
};

}  // namespace server
