// SPDX-License-Identifier: Apache-2.0

#include "server/config/yaml_tree.h"

#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "yaml-cpp/eventhandler.h"
#include "yaml-cpp/exceptions.h"
#include "yaml-cpp/parser.h"

namespace server {
namespace {

using Kind = YamlNode::Kind;

// yaml-cpp finds endless empty documents in some texts.
constexpr int kEmptyDocumentsMax = 10;

// Builds the tree of one document. An exception is the only way to stop the parser.
class Builder final : public YAML::EventHandler {
 public:
  std::shared_ptr<const YamlNode> root() const { return root_; }

  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    Open(Kind::kNull, mark, anchor);
    Close();
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    YamlNode* node = Open(Kind::kScalar, mark, anchor);
    Count(mark, {.bytes = value.size()});
    node->text = value;
    // "?" is the tag of a scalar without quotes.
    node->is_merge_key = value == "<<" && (tag == "?" || tag == "tag:yaml.org,2002:merge");
    Close();
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end()) throw YAML::Exception(mark, "an alias is inside its own anchor");
    const Part& part = found->second;
    CheckDepth(mark, part.depth);
    Count(mark, part.size);
    part.node->has_alias = true;
    Attach(part);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    Open(Kind::kList, mark, anchor);
  }
  void OnSequenceEnd() override { Close(); }
  void OnMapStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    Open(Kind::kMap, mark, anchor);
  }
  void OnMapEnd() override { Close(); }

 private:
  struct Size {
    size_t nodes = 0;
    size_t bytes = 0;
  };
  struct Part {
    std::shared_ptr<YamlNode> node;
    YAML::anchor_t anchor = YAML::NullAnchor;
    // While the node is open, this is the size of everything before it.
    Size size;
    size_t depth = 1;
  };

  void CheckDepth(const YAML::Mark& mark, size_t more) const {
    if (open_.size() + more <= kYamlDepthMax) return;
    throw YAML::Exception(mark, absl::StrCat("it has more than ", kYamlDepthMax, " levels"));
  }

  void Count(const YAML::Mark& mark, Size more) {
    total_.nodes += more.nodes;
    total_.bytes += more.bytes;
    if (total_.nodes <= kYamlNodesMax && total_.bytes <= kYamlBytesMax) return;
    throw YAML::Exception(mark, absl::StrCat("with its aliases expanded, it has more than ",
                                             total_.nodes > kYamlNodesMax
                                                 ? absl::StrCat(kYamlNodesMax, " keys and values")
                                                 : absl::StrCat(kYamlBytesMax, " bytes")));
  }

  YamlNode* Open(Kind kind, const YAML::Mark& mark, YAML::anchor_t anchor) {
    CheckDepth(mark, 1);
    auto node = std::make_shared<YamlNode>();
    node->kind = kind;
    node->line = mark.line + 1;
    open_.push_back({std::move(node), anchor, total_});
    Count(mark, {.nodes = 1});
    return open_.back().node.get();
  }

  void Close() {
    Part part = std::move(open_.back());
    open_.pop_back();
    part.size = {total_.nodes - part.size.nodes, total_.bytes - part.size.bytes};
    if (part.anchor != YAML::NullAnchor) anchors_[part.anchor] = part;
    Attach(part);
  }

  void Attach(const Part& part) {
    if (open_.empty()) {
      root_ = part.node;
      return;
    }
    open_.back().node->children.push_back(part.node);
    open_.back().depth = std::max(open_.back().depth, part.depth + 1);
  }

  std::shared_ptr<const YamlNode> root_ = std::make_shared<YamlNode>();
  std::vector<Part> open_;
  std::map<YAML::anchor_t, Part> anchors_;
  Size total_;
};

// The parser's errors do not name the characters that look like spaces.
const char* InvisibleCause(const std::string& text) {
  if (text.contains("\u00a0")) return "; the file has a no-break space (U+00A0)";
  if (text.contains("\n\t")) return "; YAML allows no tabs for indentation";
  return "";
}

// Null at the end of the text.
absl::StatusOr<std::shared_ptr<const YamlNode>> NextDocument(YAML::Parser* parser) {
  try {
    Builder builder;
    return parser->HandleNextDocument(builder) ? builder.root() : nullptr;
  } catch (const YAML::Exception& fault) {
    return absl::InvalidArgumentError(absl::StripPrefix(fault.what(), "yaml-cpp: error at "));
  }
}

}  // namespace

absl::StatusOr<YamlFile> ParseYaml(const std::string& text) {
  if (text.size() > kYamlBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat("it has more than ", kYamlBytesMax, " bytes"));
  }
  // YAML allows CR alone as a line end, but yaml-cpp does not. In UTF-16, which yaml-cpp decodes,
  // that byte can be a part of another character.
  const bool is_utf16 = text.contains('\0');
  std::istringstream stream(is_utf16 ? text
                                     : absl::StrReplaceAll(text, {{"\r\n", "\n"}, {"\r", "\n"}}));
  YAML::Parser parser(stream);
  const auto first = NextDocument(&parser);
  if (!first.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(first.status().message(), InvisibleCause(text)));
  }
  YamlFile file = {*first};
  if (file.root == nullptr) return YamlFile{std::make_shared<YamlNode>()};
  for (int i = 0; i < kEmptyDocumentsMax; ++i) {
    const auto next = NextDocument(&parser);
    if (next.ok() && *next == nullptr) return file;
    if (!next.ok() || (*next)->kind != Kind::kNull) break;
  }
  file.has_more = true;
  return file;
}

}  // namespace server
