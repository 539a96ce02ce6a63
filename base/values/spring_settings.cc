// SPDX-License-Identifier: Apache-2.0

#include "base/values/spring_settings.h"

#include <charconv>
#include <cmath>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/values/keywords.h"
#include "re2/re2.h"

namespace values {
namespace {

void AddSetting(SpringSetting setting, SpringDocument* document) {
  if (setting.name.starts_with("spring.config.activate.")) {
    absl::StrAppend(&document->condition, document->condition.empty() ? "" : ",", setting.text);
  } else {
    document->settings.push_back(std::move(setting));
  }
}

// As Double.toString.
std::string JavaText(double number) {
  if (std::isnan(number)) return "NaN";
  if (std::isinf(number)) return number < 0 ? "-Infinity" : "Infinity";
  const bool is_plain = number == 0 || (std::abs(number) >= 1e-3 && std::abs(number) < 1e7);
  char buffer[32];
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  const std::string text(buffer, std::to_chars(buffer, std::end(buffer), number, format).ptr);
  std::string digits = text.substr(0, text.find('e'));
  if (digits.find('.') == digits.npos) digits += ".0";
  return is_plain ? digits : absl::StrCat(digits, "E", std::stoi(text.substr(text.find('e') + 1)));
}

// SnakeYAML follows YAML 1.1, but knows no `y` and `n`.
void ReadAsSnakeYaml(const TreeNode& node, SpringSetting* setting) {
  static const LazyRE2 kTruth = {
      "[Yy]es|YES|[Nn]o|NO|[Tt]rue|TRUE|[Ff]alse|FALSE|[Oo]n|ON|[Oo]ff|OFF"};
  static const LazyRE2 kNumber = {
      R"([-+]?(0b[01_]+|0[0-7_]*|[1-9][\d_]*|0x[[:xdigit:]_]+|[\d_]*\.[\d_]*)"
      R"(|[\d_.]+[eE][-+]?\d+|\.(inf|Inf|INF|nan|NaN|NAN)))"};
  static const LazyRE2 kBase60 = {R"([1-9]\d{0,8}(:[0-5]?\d){1,5})"};
  const auto is = [&](TreeNode::Kind kind, const RE2& form) {
    return node.kind == kind && (!node.is_plain || RE2::FullMatch(node.text, form));
  };
  if (is(TreeNode::kBoolean, *kTruth)) {
    setting->kind = node.kind;
    setting->text = node.truth ? "true" : "false";
  } else if (is(TreeNode::kNumber, *kNumber)) {
    setting->kind = node.kind;
    const bool is_long = !node.text.empty() && node.text.find_first_of(".eE") == std::string::npos;
    setting->text = node.integer.has_value() ? std::to_string(*node.integer)
                    : is_long                ? node.text
                                             : JavaText(node.number);
  } else if (node.is_plain && node.text.contains(':') && is(TreeNode::kString, *kBase60)) {
    int64_t sum = 0;
    for (const absl::string_view part : absl::StrSplit(node.text, ':'))
      sum = 60 * sum + std::stoi(std::string(part));
    setting->kind = TreeNode::kNumber;
    setting->text = std::to_string(sum);
  } else if (!node.Is(TreeNode::kNull)) {
    setting->text = node.text;
  }
}

std::optional<Mistake> Flatten(std::string name, const TreeNode& node, size_t line,
                               StepBudget* budget, SpringDocument* document) {
  // The price bounds the memory of the names.
  if (!budget->Spend(2 * name.size() + node.text.size())) return TooManySteps();
  if (node.Is(TreeNode::kTagged))
    return Mistake{.line = line, .reason = "has a tag. Put a text that begins with ! in quotes"};
  for (size_t i = 0; i < node.children.size(); ++i) {
    const TreeNode::Child& child = node.children[i];
    const char* const dot = name.empty() || child.name.starts_with('[') ? "" : ".";
    std::string inner = node.Is(TreeNode::kArray) ? absl::StrCat(name, "[", i, "]")
                                                  : (name + dot).append(child.name);
    if (auto mistake = Flatten(std::move(inner), *child.node, child.line, budget, document))
      return mistake;
  }
  if (node.Is(TreeNode::kObject) || !node.children.empty()) return std::nullopt;
  SpringSetting setting = {.name = std::move(name), .line = line};
  ReadAsSnakeYaml(node, &setting);
  AddSetting(std::move(setting), document);
  return std::nullopt;
}

std::optional<int64_t> JavaInteger(std::string text) {
  const size_t sign = text.starts_with('-') ? 1 : 0;
  const size_t mark = text[sign] == '#'                                     ? 1
                      : absl::AsciiStrToLower(text.substr(sign, 2)) == "0x" ? 2
                                                                            : 0;
  const size_t skipped = text.starts_with('+') ? 1 : mark;
  if (text[sign + skipped] == '-') return std::nullopt;
  text.erase(sign, skipped);
  int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number, mark == 0 ? 10 : 16);
  return read.ec == std::errc() && read.ptr == end ? std::optional(number) : std::nullopt;
}

bool ConvertToNumber(std::string text, TreeNode::Kind kind, unsigned types, TreeNode* node) {
  static const LazyRE2 kDouble = {
      R"(([-+]?(?:NaN|Infinity|(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?))[dDfF]?)"};
  std::erase_if(text, absl::ascii_isspace);
  if ((types & kIntegerType) != 0) node->integer = JavaInteger(text);
  if (node->integer.has_value()) {
    node->number = static_cast<double>(*node->integer);
    return true;
  }
  const bool takes_fraction = (types & kNumberType) != 0;
  // Spring cuts the fraction off a number, but not off a text.
  if (!takes_fraction && ((types & kIntegerType) == 0 || kind != TreeNode::kNumber)) return false;
  std::string digits;
  if (!RE2::FullMatch(text, *kDouble, &digits) || !absl::SimpleAtod(digits, &node->number))
    return false;
  if (takes_fraction) return true;
  if (!(std::abs(node->number) < 0x1p63)) return false;
  node->number = std::trunc(node->number);
  node->integer = static_cast<int64_t>(node->number);
  return true;
}

bool ConvertToTruth(const std::string& text, TreeNode* node) {
  const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  node->truth = word == "true" || word == "on" || word == "yes" || word == "1";
  return node->truth || word == "false" || word == "off" || word == "no" || word == "0";
}

}  // namespace

void AddAsSpring(PropertyLines properties, SpringDocument* document) {
  for (PropertyLine& one : properties) {
    if (one.name.ends_with("[]")) one.name.resize(one.name.size() - 2);
    AddSetting({std::move(one.name), std::move(one.value), one.line}, document);
  }
}

std::optional<Mistake> FlattenAsSpring(const TreeDocument& tree, StepBudget* budget,
                                       SpringDocument* document) {
  if (!tree.root->Is(TreeNode::kObject))
    return Mistake{.line = tree.line, .reason = "must be an object"};
  return Flatten("", *tree.root, tree.line, budget, document);
}

std::string RelaxedName(std::string_view name) {
  std::string relaxed;
  for (const char letter : name) {
    if (absl::ascii_isalnum(letter) || letter == '.') relaxed += absl::ascii_tolower(letter);
  }
  return relaxed;
}

TreeNode ConvertAsSpring(const std::string& text, TreeNode::Kind kind, unsigned types) {
  TreeNode node = {.kind = TreeNode::kString, .text = text};
  if (types == kStringType) return node;
  if (types == 0) types = kIntegerType | kNumberType | kBooleanType | kStringType;
  if (text.empty() && (types & (kNullType | kStringType)) == kNullType) {
    node.kind = TreeNode::kNull;
  } else if (ConvertToNumber(text, kind, types, &node)) {
    node.kind = TreeNode::kNumber;
  } else if ((types & kBooleanType) != 0 && kind != TreeNode::kNumber &&
             ConvertToTruth(text, &node)) {
    node.kind = TreeNode::kBoolean;
  }
  node.is_also_string = node.kind != TreeNode::kString && (types & kStringType) != 0;
  return node;
}

}  // namespace values
