// SPDX-License-Identifier: Apache-2.0

#include "base/values/scalars.h"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"

namespace values {
namespace {

bool IsWordOf(absl::string_view text, std::initializer_list<absl::string_view> words) {
  return std::ranges::any_of(words, [text](absl::string_view word) {
    return text.size() == word.size() && absl::EqualsIgnoreCase(text, word);
  });
}

bool ReadTruth(absl::string_view text, TreeNode* node) {
  if (text.empty() || text.size() > 5 || !absl::ascii_isalpha(text[0])) return false;
  node->truth = IsWordOf(text, {"true", "yes", "on", "y"});
  return node->truth || IsWordOf(text, {"false", "no", "off", "n"});
}

bool ReadMagnitude(std::string digits, int base_after_zero, TreeNode* node) {
  std::erase(digits, '_');
  int base = digits[0] == '0' ? base_after_zero : 10;
  const char* begin = digits.data();
  const char* const end = begin + digits.size();
  for (const auto& [prefix, its_base] : {std::pair("0x", 16), {"0o", 8}, {"0b", 2}}) {
    if (!absl::StartsWithIgnoreCase(digits, prefix)) continue;
    base = its_base;
    begin += 2;
  }
  uint64_t whole = 0;
  if (const auto read = std::from_chars(begin, end, whole, base);
      read.ec == std::errc() && read.ptr == end) {
    node->number = static_cast<double>(whole);
    if (whole <= INT64_MAX) node->integer = static_cast<int64_t>(whole);
    return true;
  }
  if (IsWordOf(digits, {".inf", ".nan"})) digits.erase(0, 1);
  return absl::SimpleAtod(digits, &node->number);
}

bool ReadNumber(absl::string_view text, int base_after_zero, TreeNode* node) {
  const bool is_negative = absl::StartsWith(text, "-");
  if (is_negative || absl::StartsWith(text, "+")) text.remove_prefix(1);
  if (text.empty() || (!absl::ascii_isdigit(text[0]) && text[0] != '.')) return false;
  if (!ReadMagnitude(std::string(text), base_after_zero, node)) return false;
  if (is_negative) node->number = -node->number;
  if (is_negative && node->integer.has_value()) node->integer = -*node->integer;
  return true;
}

}  // namespace

TreeNode PlainYamlScalar(std::string_view text) {
  TreeNode node = {.kind = TreeNode::kString, .is_plain = true, .text = std::string(text)};
  if (text.empty() || text == "~" || text == "null" || text == "Null" || text == "NULL") {
    node.kind = TreeNode::kNull;
  } else if (ReadTruth(node.text, &node)) {
    node.kind = TreeNode::kBoolean;
    // YAML 1.1 and 1.2 disagree about the other words.
    node.is_also_string = !IsWordOf(node.text, {"true", "false"});
  } else if (ReadNumber(node.text, 8, &node)) {
    node.kind = TreeNode::kNumber;
  }
  return node;
}

TreeNode PropertyScalar(std::string_view text) {
  TreeNode node = {.kind = TreeNode::kString, .text = std::string(text)};
  const absl::string_view word = absl::StripAsciiWhitespace(node.text);
  if (ReadTruth(word, &node)) {
    node.kind = TreeNode::kBoolean;
  } else if (ReadNumber(word, 10, &node)) {
    node.kind = TreeNode::kNumber;
  }
  node.is_also_string = node.kind != TreeNode::kString;
  return node;
}

}  // namespace values
