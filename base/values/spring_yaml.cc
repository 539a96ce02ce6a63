// SPDX-License-Identifier: Apache-2.0

#include "base/values/spring_yaml.h"

#include <yaml.h>

#include <algorithm>
#include <array>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "glog/logging.h"
#include "re2/re2.h"

namespace values {
namespace {

constexpr char kUnreadTab[] = "a tab here. Write a space";

class SpringTokens {
 public:
  explicit SpringTokens(std::string_view text) : text_(text) {}

  std::optional<Mistake> Take(const yaml_token_t& token) {
    const yaml_token_type_t type = token.type;
    if (token.start_mark.index == token.end_mark.index && type != YAML_STREAM_END_TOKEN)
      return std::nullopt;
    if (auto mistake = CheckGap(Until(token.start_mark))) return mistake;
    const std::string_view written = Until(token.end_mark);
    follows_plain_ =
        type == YAML_SCALAR_TOKEN && token.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    if (type == YAML_FLOW_SEQUENCE_START_TOKEN || type == YAML_FLOW_MAPPING_START_TOKEN)
      ++brackets_;
    if (type == YAML_FLOW_SEQUENCE_END_TOKEN || type == YAML_FLOW_MAPPING_END_TOKEN) --brackets_;
    if (type == YAML_SCALAR_TOKEN) return CheckScalar(written);
    constexpr auto kTags = std::to_array<std::string_view>(
        {"!", "!!str", "!!int", "!!float", "!!bool", "!!null", "!!binary", "!!timestamp", "!!map",
         "!!seq", "!!set", "!!omap", "!!pairs", "!!merge"});
    if (type == YAML_TAG_TOKEN && !std::ranges::contains(kTags, written))
      return At(written, "this tag. Put a text that begins with ! in quotes");
    return std::nullopt;
  }

 private:
  // libyaml counts characters, and not bytes.
  std::string_view Until(const yaml_mark_t& mark) {
    const size_t begin = bytes_;
    for (; characters_ < mark.index && bytes_ < text_.size(); ++characters_) {
      ++bytes_;
      while (bytes_ < text_.size() && (text_[bytes_] & 0xC0) == 0x80) ++bytes_;
    }
    return text_.substr(begin, bytes_ - begin);
  }

  Mistake At(std::string_view part, const std::string& what) const {
    return {.line = LineAt(text_, part.data() - text_.data()),
            .reason = "Spring cannot read " + what};
  }

  std::optional<Mistake> CheckGap(std::string_view gap) const {
    for (size_t at = follows_plain_ ? gap.find_first_not_of(" \t") : 0; at < gap.size();) {
      if (gap[at] == '\t') return At(gap.substr(at), kUnreadTab);
      if (gap[at] == '\xef') return At(gap.substr(at), "a byte order mark within a file");
      at = gap[at] == '#' ? gap.find_first_of("\r\n", at) : at + 1;
    }
    return std::nullopt;
  }

  std::optional<Mistake> CheckScalar(std::string_view written) const {
    if (written.find_first_of("\t?\\#") == written.npos) return std::nullopt;
    static const LazyRE2 kTabInIndentation = {R"([\r\n] *\t)"};
    static const LazyRE2 kTabInBlockHeader = {R"(^[|>][^#\r\n]*\t)"};
    static const LazyRE2 kCommentAtBlockHeader = {R"(^[|>][-+\d]*#)"};
    static const LazyRE2 kUnknownEscape = {R"((?s)^"(?:[^\\]|\\.)*\\[/\t])"};
    // Debian 13's RE2 takes no std::string_view.
    const auto has = [&](const LazyRE2& pattern) {
      return RE2::PartialMatch({written.data(), written.size()}, *pattern);
    };
    if (has(follows_plain_ ? kTabInIndentation : kTabInBlockHeader)) return At(written, kUnreadTab);
    if (has(kCommentAtBlockHeader)) return At(written, "a comment without a space before it");
    if (has(kUnknownEscape))
      return At(written, "a backslash before a slash or tab. Leave the backslash out");
    if (follows_plain_ && brackets_ > 0 && written.find('?') != written.npos)
      return At(written, "? within brackets. Put the text in quotes");
    return std::nullopt;
  }

  const std::string_view text_;
  size_t characters_ = 0;
  size_t bytes_ = 0;
  int brackets_ = 0;
  bool follows_plain_ = false;
};

}  // namespace

std::optional<Mistake> CheckYamlAsSpring(std::string_view text) {
  yaml_parser_t parser;
  CHECK(yaml_parser_initialize(&parser) != 0);
  const absl::Cleanup free_parser = [&] { yaml_parser_delete(&parser); };
  yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text.data()),
                               text.size());
  SpringTokens tokens(text);
  for (yaml_token_t token; yaml_parser_scan(&parser, &token) != 0 && token.type != YAML_NO_TOKEN;) {
    const absl::Cleanup free_token = [&] { yaml_token_delete(&token); };
    if (auto mistake = tokens.Take(token)) return mistake;
  }
  return std::nullopt;
}

}  // namespace values
