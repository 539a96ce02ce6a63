// SPDX-License-Identifier: Apache-2.0

#include "base/values/yaml_reader.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/values/bounds.h"
#include "base/values/json_reader.h"
#include "base/values/scalars.h"
#include "base/values/yaml_events.h"

namespace values {
namespace {

// libyaml compares each %TAG with all others, and copies its prefix into each tag.
constexpr size_t kTagDirectivesMax = 100;
constexpr size_t kTagBytesMax = 256;

// "int" for !!int. Empty for an application's own tag.
std::string_view StandardTag(std::string_view tag) {
  constexpr std::string_view kPrefix = "tag:yaml.org,2002:";
  return tag.starts_with(kPrefix) ? tag.substr(kPrefix.size()) : "";
}

TreeNode ScalarOf(const YamlEvent& event) {
  if (event.tag.empty() && event.is_plain) return PlainYamlScalar(event.value);
  const std::string_view tag = StandardTag(event.tag);
  if (event.tag.empty() || tag == "str" || tag == "timestamp") {
    return {.kind = TreeNode::kString, .text = std::string(event.value)};
  }
  TreeNode node = PlainYamlScalar(event.value);
  node.is_also_string = false;
  const bool fits =
      (tag == "int" && node.IsInteger()) || (tag == "float" && node.Is(TreeNode::kNumber)) ||
      (tag == "bool" && node.Is(TreeNode::kBoolean)) || (tag == "null" && node.Is(TreeNode::kNull));
  if (!fits) node.kind = TreeNode::kTagged;
  return node;
}

class YamlTreeReader {
 public:
  explicit YamlTreeReader(ValueTree* tree) : tree_(tree) {}

  std::optional<Mistake> Take(const YamlEvent& event) {
    line_ = event.line;
    if (event.tag.size() > kTagBytesMax) return Here("has a tag of more than 256 bytes");
    switch (event.kind) {
      case YamlEvent::kScalar:
        return TakeScalar(event);
      case YamlEvent::kAlias:
        return TakeAlias(event);
      case YamlEvent::kSequence:
        return Open(TreeNode::kArray, event);
      case YamlEvent::kMapping:
        return Open(TreeNode::kObject, event);
      case YamlEvent::kEnd:
        return Close();
      case YamlEvent::kDocument:
        anchors_.clear();
        break;
      case YamlEvent::kOther:
        break;
    }
    return std::nullopt;
  }

 private:
  // A node, and its size if all aliases were written out.
  struct Subtree {
    TreeNode* node = nullptr;
    size_t nodes = 1;
    size_t bytes = 0;
    size_t depth = 0;
  };

  struct Key {
    enum Kind { kName, kMerge, kComplex };
    Kind kind = kName;
    std::string_view name;
    size_t line = 0;
  };

  struct Collection {
    Subtree subtree;
    size_t line = 0;
    std::string anchor;
    // Set between a key and its value.
    std::optional<Key> key;
    std::vector<const TreeNode*> merged;
  };

  Mistake Here(const char* reason) const { return {.line = line_, .reason = reason}; }

  void MarkUnfit(const char* reason) {
    if (!tree_->unfit_for_schema.has_value()) tree_->unfit_for_schema = Here(reason);
  }

  bool ExpectsKey() const {
    return !open_.empty() && open_.back().subtree.node->Is(TreeNode::kObject) &&
           !open_.back().key.has_value();
  }

  std::optional<Mistake> Count(size_t nodes, size_t bytes) {
    nodes_ += nodes;
    bytes_ += bytes;
    if (nodes_ > kTreeNodesMax) return TooManyNodes(line_);
    if (bytes_ > 2 * kCheckedBytesMax) return Here("has more than 8 MiB");
    return std::nullopt;
  }

  std::optional<Mistake> TakeScalar(const YamlEvent& event) {
    const bool is_key = ExpectsKey();
    const bool needs_node = !is_key || !event.anchor.empty();
    if (auto mistake = Count(needs_node ? 1 : 0, event.value.size())) return mistake;
    const Subtree scalar = {.node = needs_node ? tree_->Add(ScalarOf(event)) : nullptr,
                            .bytes = event.value.size()};
    if (!event.anchor.empty()) anchors_[std::string(event.anchor)] = scalar;
    if (!is_key) return Attach(scalar);

    const std::string_view tag = StandardTag(event.tag);
    const bool merges = event.tag.empty() ? event.is_plain && event.value == "<<" : tag == "merge";
    // With !!binary, for one, readers would see another name than the schema does.
    if (!merges && !event.tag.empty() && tag != "str") MarkUnfit("has a key with a tag");
    open_.back().key = Key{merges ? Key::kMerge : Key::kName, tree_->Keep(event.value), line_};
    open_.back().subtree.bytes += scalar.bytes;
    return std::nullopt;
  }

  std::optional<Mistake> TakeAlias(const YamlEvent& event) {
    const auto found = anchors_.find(event.anchor);
    if (found == anchors_.end()) return Here("not valid YAML: an alias has no anchor");
    const Subtree& subtree = found->second;
    if (subtree.node == nullptr) return Here("has an alias inside its own anchor");
    if (open_.size() + subtree.depth > kTreeDepthMax) return NestedTooDeeply(line_);
    if (auto mistake = Count(subtree.nodes, subtree.bytes)) {
      mistake->reason += " when its aliases are written out";
      return mistake;
    }
    return Attach(subtree);
  }

  std::optional<Mistake> Open(TreeNode::Kind kind, const YamlEvent& event) {
    if (open_.size() == kTreeDepthMax) return NestedTooDeeply(line_);
    open_.push_back(
        {{.node = tree_->Add({.kind = kind}), .depth = 1}, line_, std::string(event.anchor)});
    if (!event.anchor.empty()) anchors_[open_.back().anchor] = {};
    return Count(1, 0);
  }

  std::optional<Mistake> Close() {
    const Collection closed = std::move(open_.back());
    open_.pop_back();
    line_ = closed.line;
    if (closed.subtree.node->Is(TreeNode::kObject)) {
      if (auto mistake = SortProperties(closed.subtree.node)) return mistake;
      if (auto mistake = Merge(closed.merged, &closed.subtree.node->children)) return mistake;
    }
    // An anchor of the same name inside the collection is the later one, and stays.
    if (!closed.anchor.empty() && anchors_[closed.anchor].node == nullptr) {
      anchors_[closed.anchor] = closed.subtree;
    }
    return Attach(closed.subtree);
  }

  // A mapping's own keys win, and then those of the earlier source.
  std::optional<Mistake> Merge(const std::vector<const TreeNode*>& sources,
                               std::vector<TreeNode::Child>* children) {
    if (sources.empty()) return std::nullopt;
    for (const TreeNode* source : sources) {
      if (!source->Is(TreeNode::kObject)) return Here("not valid YAML: << needs mappings");
      for (const TreeNode::Child& child : source->children) {
        if (auto mistake = Count(1, child.name.size())) return mistake;
        children->push_back(child);
      }
    }
    std::ranges::stable_sort(*children, {}, &TreeNode::Child::name);
    children->erase(std::ranges::unique(*children, {}, &TreeNode::Child::name).begin(),
                    children->end());
    return std::nullopt;
  }

  std::optional<Mistake> Attach(const Subtree& subtree) {
    const TreeNode* const node = subtree.node;
    if (open_.empty()) {
      if (!node->Is(TreeNode::kNull) || !node->text.empty())
        tree_->documents.push_back({node, line_});
      return std::nullopt;
    }
    Collection& parent = open_.back();
    parent.subtree.nodes += subtree.nodes;
    parent.subtree.bytes += subtree.bytes;
    parent.subtree.depth = std::max(parent.subtree.depth, subtree.depth + 1);
    if (parent.subtree.node->Is(TreeNode::kArray)) {
      parent.subtree.node->children.push_back({"", line_, node});
    } else if (parent.key.has_value()) {
      AddProperty(*parent.key, node, &parent);
      parent.key.reset();
    } else if (subtree.depth > 0 || node->Is(TreeNode::kTagged) || node->text == "<<") {
      MarkUnfit("has a key that is not a name. Put a text such as {{name}} in quotes");
      parent.key = Key{Key::kComplex};
    } else {
      parent.key = Key{Key::kName, node->text, line_};
    }
    return std::nullopt;
  }

  void AddProperty(const Key& key, const TreeNode* value, Collection* mapping) {
    if (key.kind == Key::kName)
      mapping->subtree.node->children.push_back({key.name, key.line, value});
    if (key.kind != Key::kMerge) return;
    // Readers disagree about which of the two wins.
    if (!mapping->merged.empty()) MarkUnfit("has << twice in a mapping. Write <<: [*a, *b]");
    if (value->Is(TreeNode::kArray)) {
      for (const TreeNode::Child& item : value->children) mapping->merged.push_back(item.node);
    } else {
      mapping->merged.push_back(value);
    }
  }

  ValueTree* const tree_;
  size_t line_ = 0;
  size_t nodes_ = 0;
  size_t bytes_ = 0;
  std::vector<Collection> open_;
  // Without a node while the collection is open.
  std::map<std::string, Subtree, std::less<>> anchors_;
};

}  // namespace

std::optional<Mistake> ReadYamlTree(std::string_view text, ValueTree* tree) {
  size_t directives = 0;
  for (size_t at = text.find("%TAG"); at != text.npos; at = text.find("%TAG", at + 1)) {
    if (text.substr(at + 4, 1).find_first_of(" \t") == 0 && ++directives > kTagDirectivesMax) {
      return Mistake{.line = LineAt(text, at), .reason = "has more than 100 %TAG directives"};
    }
  }
  YamlTreeReader reader(tree);
  std::optional<Mistake> mistake;
  std::optional<Mistake> broken = ReadYamlEvents(text, [&](const YamlEvent& event) {
    mistake = reader.Take(event);
    return !mistake.has_value();
  });
  if (!broken.has_value()) return mistake;
  broken->reason.insert(0, "not valid YAML: ");
  return broken;
}

std::optional<Mistake> ReadJsonOrYamlTree(std::string_view text, ValueTree* tree) {
  const std::optional<Mistake> as_json = ReadJsonTree(text, tree);
  if (!as_json.has_value()) return std::nullopt;
  const bool begins_as_json = tree->nodes.size() > 1;
  tree->nodes.clear();
  tree->documents.clear();
  const std::optional<Mistake> as_yaml = ReadYamlTree(text, tree);
  return as_yaml.has_value() && begins_as_json ? as_json : as_yaml;
}

}  // namespace values
