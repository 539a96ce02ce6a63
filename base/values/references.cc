// SPDX-License-Identifier: Apache-2.0

#include "base/values/references.h"

#include <filesystem>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/percent.h"
#include "base/status.h"
#include "base/values/encoding.h"
#include "base/values/yaml_reader.h"
#include "re2/re2.h"

namespace values {
namespace {

constexpr size_t kScopesMax = 5000;
constexpr size_t kAddressBytesMax = 1000;

// The address, and the decoded fragment.
std::pair<std::string, std::string> SplitFragment(const std::string& text) {
  const size_t mark = text.find('#');
  return {text.substr(0, mark),
          mark == text.npos ? "" : base::PercentDecoded(text.substr(mark + 1))};
}

std::string IdOf(const TreeNode& node, Draft draft) {
  const TreeNode::Child* const id = node.Find(draft == Draft::k4 ? "id" : "$id");
  return id == nullptr ? "" : id->node->text;
}

}  // namespace

std::string ResolveAddress(const std::string& base, const std::string& reference) {
  static const LazyRE2 kParts = {"^((?:[[:alpha:]][-+.[:alnum:]]*:)?)((?://[^/]*)?)([^?]*)"};
  if (reference.empty()) return base;
  std::string scheme;
  std::string host;
  std::string path;
  RE2::PartialMatch(reference, *kParts, &scheme);
  if (!scheme.empty()) return reference;
  RE2::PartialMatch(base, *kParts, &scheme, &host, &path);
  if (reference.starts_with("//")) return scheme + reference;
  if (!host.empty() && path.empty()) path = "/";
  return scheme + host +
         std::filesystem::path(path).replace_filename(reference).lexically_normal().string();
}

SchemaPlace SchemaPlace::Inner(const TreeNode::Child& child) const {
  constexpr size_t kPathBytesMax = 200;
  if (path.size() > kPathBytesMax) return {child.node, child.line, path, scope};
  const std::string step = node->Is(TreeNode::kArray)
                               ? absl::StrCat("/", &child - node->children.data())
                               : PointerStep(child.name);
  return {child.node, child.line, path + step, scope};
}

std::string SchemaPlace::Describe(absl::string_view text) const {
  const bool names_file = scope != nullptr && !scope->file.empty();
  return absl::StrCat(names_file ? Abridged(scope->file, 120) + ", " : "", "line ", line,
                      path.empty() ? "" : ", ", path, ": ", text);
}

Draft SchemaPlace::draft() const { return scope->resource->draft; }

absl::StatusOr<SchemaPlace> References::Parse(std::string_view text) {
  const std::optional<std::string> decoded = DecodeText(text, Language::kNone);
  if (!decoded.has_value()) return absl::InvalidArgumentError("not valid UTF-16");
  ValueTree& tree = schema_->sources.emplace_back();
  std::optional<Mistake> mistake = ReadJsonOrYamlTree(*decoded, &tree);
  if (!mistake.has_value()) mistake = tree.unfit_for_schema;
  nodes_ += tree.nodes.size();
  if (nodes_ > kTreeNodesMax) mistake = TooManyNodes(1);
  if (mistake.has_value()) return SchemaPlace{.line = mistake->line}.Error(mistake->reason);
  if (tree.documents.size() != 1)
    return absl::InvalidArgumentError("a schema must have exactly one document");
  return SchemaPlace{tree.documents[0].root, tree.documents[0].line};
}

absl::StatusOr<SchemaPlace> References::Open(std::string_view text) {
  ASSIGN_OR_RETURN(SchemaPlace root, Parse(text));
  if (const TreeNode::Child* const files = root.node->Find(kBundleName)) {
    bundle_ = files->node;
    const TreeNode::Child* const first = bundle_->Find("");
    ASSIGN_OR_RETURN(root, Parse(first == nullptr ? "" : first->node->text));
  }
  ASSIGN_OR_RETURN(const AddressScope* const scope, AddFile("", root, Draft::kAny));
  return scope->root;
}

absl::StatusOr<AddressScope*> References::AddFile(const std::string& address, SchemaPlace root,
                                                  Draft draft) {
  RETURN_IF_ERROR(BeginScope(address, address, draft, &root));
  by_address_.emplace(address, root.scope);
  RETURN_IF_ERROR(Index(root));
  return root.scope;
}

absl::Status References::BeginScope(const std::string& base, const std::string& file, Draft draft,
                                    SchemaPlace* place) {
  if (const TreeNode::Child* const named = place->node->Find("$schema")) {
    const std::optional<Draft> known = DraftOf(named->node->text);
    if (!known)
      return place->Inner(*named).Error(
          "must name draft 4, 6, 7, 2019-09 or 2020-12 of json-schema.org");
    draft = *known;
  }
  const std::string address = ResolveAddress(base, SplitFragment(IdOf(*place->node, draft)).first);
  if (scopes_.size() == kScopesMax || (!scopes_.empty() && address.size() > kAddressBytesMax))
    return place->Error("a schema may have at most 5000 addresses of 1000 bytes");
  place->scope = &scopes_.emplace_back();
  *place->scope = {&schema_->resources.emplace_back(Resource{draft}), address, file, *place};
  by_address_.emplace(address, place->scope);
  by_root_[place->node] = place->scope;
  return absl::OkStatus();
}

absl::Status References::Index(SchemaPlace place) {
  const TreeNode& node = *place.node;
  if (!node.Is(TreeNode::kObject) || !indexed_.insert(&node).second) return absl::OkStatus();
  const auto [address, anchor] =
      SplitFragment(place.IsOnlyReference() ? "" : IdOf(node, place.draft()));
  if (!address.empty() && !by_root_.contains(&node))
    RETURN_IF_ERROR(BeginScope(place.scope->address, place.scope->file, place.draft(), &place));
  if (!anchor.empty()) place.scope->anchors.emplace(anchor, place);
  for (const TreeNode::Child& child : node.children) {
    const Keyword* const keyword = FindKeyword(child, place.draft());
    if (keyword == nullptr) continue;
    const std::string& text = child.node->text;
    if (child.name == "$anchor" || child.name == "$dynamicAnchor")
      place.scope->anchors.emplace(text, place);
    if (child.name == "$dynamicAnchor") dynamic_anchors.emplace_back(text, place);
    if (child.name == "$recursiveAnchor" && child.node->truth && by_root_.contains(&node))
      dynamic_anchors.emplace_back("", place);
    if (keyword->shape == Keyword::kSchema) RETURN_IF_ERROR(Index(place.Inner(child)));
    if (keyword->shape <= Keyword::kSchema) continue;
    const SchemaPlace all = place.Inner(child);
    for (const TreeNode::Child& part : child.node->children)
      RETURN_IF_ERROR(Index(all.Inner(part)));
  }
  return absl::OkStatus();
}

SchemaPlace References::Enter(SchemaPlace place) const {
  if (const auto own = by_root_.find(place.node); own != by_root_.end()) place.scope = own->second;
  return place;
}

absl::StatusOr<AddressScope*> References::Find(const std::string& written,
                                               const AddressScope& from) {
  const std::string address = ResolveAddress(from.address, written);
  const Schema::Wanted wanted = {address, written, from.address, from.file};
  const bool loads = load_ && bundle_ == nullptr;
  if (const auto known = by_address_.find(address); known != by_address_.end()) {
    if (loads && known->second->file == address) RETURN_IF_ERROR(load_(wanted).status());
    return known->second;
  }
  absl::StatusOr<std::string> text = absl::InvalidArgumentError(
      "the server fetches nothing. `datumctl policy set` bundles local files");
  if (const auto* const file = bundle_ == nullptr ? nullptr : bundle_->Find(address)) {
    text = file->node->text;
  } else if (loads) {
    text = load_(wanted);
  }
  RETURN_IF_ERROR(text.status());
  ASSIGN_OR_RETURN(const SchemaPlace root, Parse(*text));
  return AddFile(address, root, from.resource->draft);
}

absl::StatusOr<SchemaPlace> References::Resolve(const SchemaPlace& reference) {
  const std::string& text = reference.node->text;
  const auto [address, fragment] = SplitFragment(text);
  const absl::StatusOr<AddressScope*> scope =
      address.empty() ? reference.scope : Find(address, *reference.scope);
  if (!scope.ok())
    return reference.Error(absl::StrCat(Abridged(address, 160), ": ", scope.status().message()));
  const auto missing = [&] { return reference.Error("the schema has no " + Abridged(text)); };
  SchemaPlace place = (*scope)->root;
  if (fragment.empty()) return place;
  if (!fragment.starts_with('/')) {
    const auto anchor = (*scope)->anchors.find(fragment);
    if (anchor == (*scope)->anchors.end()) return missing();
    return anchor->second;
  }
  for (const absl::string_view step : absl::StrSplit(fragment.substr(1), '/')) {
    const TreeNode& node = *place.node;
    const TreeNode::Child* child = node.Find(absl::StrReplaceAll(step, {{"~1", "/"}, {"~0", "~"}}));
    size_t index = 0;
    if (node.Is(TreeNode::kArray) && absl::SimpleAtoi(step, &index) && index < node.children.size())
      child = &node.children[index];
    if (child == nullptr) return missing();
    place = Enter(place.Inner(*child));
  }
  return place;
}

}  // namespace values
