// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/permission_tree.h"

#include <tuple>
#include <utility>

namespace server {

void PermissionTree::Insert(store::KeySpan span) {
  InsertBelow(&root_, std::move(span));
  root_->red = false;
}

// The textbook insertion, with each repair done at the grandparent.
void PermissionTree::InsertBelow(Link* top, store::KeySpan span) {
  if (*top == nullptr) {
    *top = std::make_unique<Node>(Node{.span = std::move(span)});
    return;
  }
  const auto order = [](const store::KeySpan& of) { return std::tie(of.begin, of.open, of.end); };
  const auto is_red = [](const Link& link) { return link != nullptr && link->red; };
  Node& node = **top;
  const bool side = order(span) >= order(node.span);
  Link& parent = node.children[side];
  const Link& uncle = node.children[!side];
  InsertBelow(&parent, std::move(span));
  if (!parent->red || (!is_red(parent->children[0]) && !is_red(parent->children[1]))) return;
  node.red = true;
  if (is_red(uncle)) {
    parent->red = uncle->red = false;
    return;
  }
  if (is_red(parent->children[!side])) Lift(&parent, !side);
  parent->red = false;
  Lift(top, side);
}

void PermissionTree::Lift(Link* top, bool side) {
  Link child = std::move((*top)->children[side]);
  (*top)->children[side] = std::move(child->children[!side]);
  child->children[!side] = std::move(*top);
  *top = std::move(child);
}

bool PermissionTree::Finds(const Link& node, std::string_view key, std::string_view range_end) {
  if (node == nullptr) return false;
  const auto& [left, right] = node->children;
  if (key < node->span.begin) return Finds(left, key, range_end);
  if (node->span.open || key < node->span.end) return true;
  return node->span.begin < range_end &&
         (Finds(left, key, range_end) || Finds(right, key, range_end));
}

}  // namespace server
