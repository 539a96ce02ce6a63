// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/patterns.h"

#include <fnmatch.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"

namespace client {
namespace {

constexpr size_t kPatternFileBytesMax = 64 << 10;

// "**" stands for any number of names. Only the last one needs a second try.
bool PartsFit(const std::vector<std::string>& parts, const std::vector<std::string>& names) {
  size_t part = 0;
  size_t part_after_stars = 0;
  size_t name_after_stars = 0;
  for (size_t name = 0; name < names.size();) {
    if (part < parts.size() && parts[part] == "**") {
      part_after_stars = ++part;
      name_after_stars = name;
    } else if (part < parts.size() && fnmatch(parts[part].c_str(), names[name].c_str(), 0) == 0) {
      ++part;
      ++name;
    } else if (part_after_stars == 0) {
      return false;
    } else {
      part = part_after_stars;
      name = ++name_after_stars;
    }
  }
  return part == parts.size();
}

}  // namespace

Patterns::Patterns(const std::vector<std::string>& patterns) {
  for (const std::string& pattern : patterns) Add("", pattern);
}

absl::Status Patterns::AddFile(const std::string& folder, std::string_view content) {
  if (content.size() > kPatternFileBytesMax) {
    return absl::InvalidArgumentError("it has more than 64 KiB");
  }
  if (content.contains('\0')) {
    return absl::InvalidArgumentError("it has zero bytes, as UTF-16 does. Save it as UTF-8");
  }
  if (content.starts_with("\xef\xbb\xbf")) content.remove_prefix(3);
  std::vector<std::string> lines = absl::StrSplit(std::string(content), absl::ByAnyChar("\r\n"));
  for (std::string& line : lines) {
    while (line.ends_with('\t') || (line.ends_with(' ') && !line.ends_with("\\ "))) line.pop_back();
    if (!line.starts_with('#')) Add(folder, std::move(line));
  }
  return absl::OkStatus();
}

void Patterns::Add(const std::string& folder, std::string line) {
  Pattern pattern = {
      .folder = folder, .is_negated = line.starts_with('!'), .needs_folder = line.ends_with('/')};
  if (pattern.is_negated) line.erase(0, 1);
  if (pattern.needs_folder) line.pop_back();
  // In git, "./a" fits nothing. Here that would upload what its writer meant to keep.
  if (line.starts_with("./")) line.erase(0, 1);
  if (line.empty()) return;
  if (!line.contains('/')) line.insert(0, "**/");
  pattern.parts = absl::StrSplit(line, '/', absl::SkipEmpty());
  patterns_.push_back(std::move(pattern));
}

bool Patterns::Match(const std::string& name, bool is_folder) const {
  for (size_t end = name.find('/'); end != std::string::npos; end = name.find('/', end + 1)) {
    if (MatchItself(name.substr(0, end), /*is_folder=*/true)) return true;
  }
  return MatchItself(name, is_folder);
}

bool Patterns::MatchAllOf(const std::string& name) const {
  if (!name.ends_with('/')) return Match(name);
  // Only stars fit the empty name, and they fit all others too.
  return Match(name.substr(0, name.size() - 1), /*is_folder=*/true) ||
         (Match(name) && std::ranges::none_of(patterns_, &Pattern::is_negated));
}

bool Patterns::MatchItself(const std::string& name, bool is_folder) const {
  bool matches = false;
  for (const Pattern& pattern : patterns_) {
    if (name.starts_with(pattern.folder) && (is_folder || !pattern.needs_folder) &&
        PartsFit(pattern.parts, absl::StrSplit(name.substr(pattern.folder.size()), '/'))) {
      matches = !pattern.is_negated;
    }
  }
  return matches;
}

}  // namespace client
