// SPDX-License-Identifier: Apache-2.0

#include "server/config/member_list.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "server/config/flag_value.h"
#include "server/config/invalid.h"
#include "server/config/secrets.h"

namespace server {
namespace {

bool Matches(std::string_view pattern, std::string_view url) {
  const size_t star = pattern.find('*');
  if (star == std::string_view::npos) return url == pattern;
  if (url.size() < pattern.size() || !url.starts_with(pattern.substr(0, star)) ||
      !url.ends_with(pattern.substr(star + 1))) {
    return false;
  }
  return std::ranges::all_of(url.substr(star, url.size() - pattern.size() + 1),
                             [](char c) { return absl::ascii_isalnum(c) || c == '-'; });
}

}  // namespace

absl::StatusOr<UrlsByName> ParseInitialCluster(const std::string& text, bool joins) {
  UrlsByName urls_by_name;
  std::map<std::string, std::string> name_by_url;
  for (const std::string& part : SplitList(text)) {
    const size_t equals = part.find('=');
    // `member add` prints no name for a member that has not started yet.
    if (equals == 0 && joins) continue;
    if (equals == std::string::npos || equals == 0) {
      return Invalid("initial-cluster",
                     absl::StrCat("'", WithoutUrlPasswords(part), "' is not name=url"));
    }
    std::string name = part.substr(0, equals);
    absl::StripAsciiWhitespace(&name);
    std::string url = part.substr(equals + 1);
    absl::StripAsciiWhitespace(&url);
    const auto parsed = ParseUrl(url);
    if (!parsed.ok()) return Invalid("initial-cluster", std::string(parsed.status().message()));
    const auto [owner, is_new] = name_by_url.emplace(CanonicalUrl(url), name);
    if (owner->second != name) {
      return Invalid("initial-cluster",
                     absl::StrCat(url, " is given twice, for ", owner->second, " and for ", name));
    }
    // A second spelling stays, because it is a part of the member's id.
    std::vector<std::string>& urls = urls_by_name[name];
    if (is_new || !std::ranges::contains(urls, url)) urls.push_back(url);
  }
  return urls_by_name;
}

absl::StatusOr<UrlsByName> ListedIn(const Config& config) {
  return ParseInitialCluster(config.initial_cluster, config.initial_cluster_state == "existing");
}

bool MatchesPatterns(const std::vector<std::string>& patterns,
                     const std::vector<std::string>& urls) {
  return !urls.empty() && std::ranges::all_of(urls, [&](const std::string& url) {
    return std::ranges::any_of(patterns, [&](const std::string& one) { return Matches(one, url); });
  });
}

absl::Status CheckAutoMembers(const Config& config) {
  if (config.dry_run && config.remove_unlisted_members)
    return Invalid("dry-run",
                   "it describes a start, so it cannot be used with --remove-unlisted-members");
  if (config.auto_members.empty()) {
    if (!config.join_as_learner && !config.remove_unlisted_members) return absl::OkStatus();
    return Invalid(config.join_as_learner ? "join-as-learner" : "remove-unlisted-members",
                   "it needs --auto-members");
  }
  for (const std::string& pattern : config.auto_members) {
    if (std::ranges::count(pattern, '*') <= 1 &&
        ParseUrl(absl::StrReplaceAll(pattern, {{"*", "1"}})).ok())
      continue;
    return Invalid(
        "auto-members",
        absl::StrCat("'", WithoutUrlPasswords(pattern),
                     "' is not a URL with at most one *, such as https://*.example.org:2380"));
  }
  ASSIGN_OR_RETURN(const UrlsByName listed, ListedIn(config));
  if (listed.empty()) return Invalid("auto-members", "it needs the members in --initial-cluster");
  return absl::OkStatus();
}

}  // namespace server
