// SPDX-License-Identifier: Apache-2.0

#include "base/values/json_reader.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/values/bounds.h"
#include "nlohmann/json.hpp"

namespace values {
namespace {

const char* UsualSlipAt(std::string_view text, size_t at, std::string_view cause) {
  const char found = at < text.size() ? text[at] : ' ';
  const std::string_view before = text.substr(0, at);
  if (cause.starts_with("invalid literal")) {
    if (found == '/' || found == '#') return " (JSON has no comments)";
    if (found == '\'') return " (JSON needs double quotes)";
  } else if ((found == '}' || found == ']') &&
             before.substr(0, before.find_last_not_of(" \t\r\n") + 1).ends_with(',')) {
    return " (JSON allows no comma after the last item)";
  }
  return "";
}

// Leaves out what the message quotes from the text.
Mistake MistakeOfJsonError(std::string_view text, size_t bytes_read, std::string_view message) {
  std::string_view cause = message.substr(0, message.find("; last read"));
  const size_t dash = cause.find(" - ");
  cause.remove_prefix(dash != std::string_view::npos ? dash + 3 : cause.find("] ") + 2);
  const size_t at = bytes_read == 0 ? 0 : bytes_read - 1;
  return {.line = LineAt(text, at),
          .reason = "not valid JSON: " + std::string(cause) + UsualSlipAt(text, at, cause)};
}

// The parser takes a zero byte for the end of the text.
std::optional<Mistake> FindZeroByteInJson(std::string_view text) {
  const size_t zero = text.find('\0');
  if (zero == std::string_view::npos) return std::nullopt;
  return Mistake{.line = LineAt(text, zero), .reason = "not valid JSON: it has a zero byte"};
}

// The parser tells its position only at an error. This iterator tells it all the time.
struct TellingIterator : std::iterator_traits<std::istreambuf_iterator<char>> {
  char operator*() const { return *at; }
  TellingIterator& operator++() {
    *last_read = at++;
    return *this;
  }
  bool operator==(const TellingIterator& other) const { return at == other.at; }

  const char* at;
  const char** last_read;
};

class JsonTreeReader final : public nlohmann::json::json_sax_t {
 public:
  JsonTreeReader(std::string_view text, ValueTree* tree) : text_(text), tree_(tree) {}

  std::optional<Mistake> Read() {
    const TellingIterator begin = {{}, text_.data(), &last_read_};
    const TellingIterator end = {{}, text_.data() + text_.size(), &last_read_};
    if (nlohmann::json::sax_parse(begin, end, this)) mistake_ = FindZeroByteInJson(text_);
    return mistake_.has_value() ? mistake_ : repeated_;
  }

  bool null() override { return Add({}); }
  bool boolean(bool truth) override { return Add({.kind = TreeNode::kBoolean, .truth = truth}); }
  bool number_integer(int64_t number) override {
    return Add(
        {.kind = TreeNode::kNumber, .number = static_cast<double>(number), .integer = number});
  }
  bool number_unsigned(uint64_t number) override {
    return number <= INT64_MAX ? number_integer(static_cast<int64_t>(number))
                               : number_float(static_cast<double>(number), "");
  }
  bool number_float(double number, const std::string& /*text*/) override {
    return Add({.kind = TreeNode::kNumber, .number = number});
  }
  bool string(std::string& text) override { return Add({.kind = TreeNode::kString, .text = text}); }
  bool binary(binary_t& /*bytes*/) override { return true; }
  bool key(std::string& name) override {
    name_ = tree_->Keep(name);
    return true;
  }
  bool start_object(size_t /*size*/) override { return Add({.kind = TreeNode::kObject}); }
  bool start_array(size_t /*size*/) override { return Add({.kind = TreeNode::kArray}); }
  bool end_object() override {
    if (!repeated_.has_value()) repeated_ = SortProperties(open_.back());
    open_.pop_back();
    return true;
  }
  bool end_array() override {
    open_.pop_back();
    return true;
  }
  bool parse_error(size_t read, const std::string& /*token*/,
                   const nlohmann::json::exception& error) override {
    mistake_ = MistakeOfJsonError(text_, read, error.what());
    // This one message quotes the value.
    constexpr int kNumberOverflow = 406;
    if (error.id == kNumberOverflow) mistake_->reason = "has a number that is too large";
    return false;
  }

 private:
  bool Add(TreeNode&& value) {
    line_ += static_cast<size_t>(std::count(counted_, last_read_, '\n'));
    counted_ = last_read_;
    TreeNode* const node = tree_->Add(std::move(value));
    if (open_.empty()) {
      tree_->documents.push_back({node, line_});
    } else {
      open_.back()->children.push_back({std::exchange(name_, {}), line_, node});
    }
    if (node->Is(TreeNode::kArray) || node->Is(TreeNode::kObject)) open_.push_back(node);
    if (open_.size() > kTreeDepthMax) mistake_ = NestedTooDeeply(line_);
    if (tree_->nodes.size() > kTreeNodesMax) mistake_ = TooManyNodes(line_);
    return !mistake_.has_value();
  }

  const std::string_view text_;
  ValueTree* const tree_;
  const char* last_read_ = text_.data();
  // `line_` is the line of this byte.
  const char* counted_ = text_.data();
  size_t line_ = 1;
  std::string_view name_;
  std::vector<TreeNode*> open_;
  std::optional<Mistake> mistake_;
  // Many parsers take a repeated name, so it must not hide a worse mistake.
  std::optional<Mistake> repeated_;
};

}  // namespace

std::optional<Mistake> ReadJsonTree(std::string_view text, ValueTree* tree) {
  return JsonTreeReader(text, tree).Read();
}

}  // namespace values
