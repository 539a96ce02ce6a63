// SPDX-License-Identifier: Apache-2.0

#include "base/values/string_formats.h"

#include <arpa/inet.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "re2/re2.h"

namespace values {
namespace {

// RFC 3339, section 5.6.
bool IsDate(const std::string& text) {
  static const LazyRE2 kDate = {R"((\d{4})-(\d\d)-(\d\d))"};
  int year = 0;
  int month = 0;
  int day = 0;
  if (!RE2::FullMatch(text, *kDate, &year, &month, &day)) return false;
  const absl::CivilDay normalized(year, month, day);
  return normalized.month() == month && normalized.day() == day;
}

// A leap second is only known in UTC.
bool IsTime(const std::string& text) {
  static const LazyRE2 kTime = {
      R"(([01]\d|2[0-3])(:[0-5]\d){2}(\.\d+)?([Zz]|[-+]([01]\d|2[0-3]):[0-5]\d))"
      R"(|23:59:60(\.\d+)?([Zz]|[-+]00:00))"};
  return RE2::FullMatch(text, *kTime);
}

bool IsDateTime(const std::string& text) {
  return text.find_first_of("Tt") == 10 && IsDate(text.substr(0, 10)) && IsTime(text.substr(11));
}

// RFC 1123, section 2.1.
bool IsHostname(const std::string& text) {
  static const LazyRE2 kLabels = {R"(([[:alnum:]]([-[:alnum:]]{0,61}[[:alnum:]])?\.)+)"};
  return text.size() <= 253 && RE2::FullMatch(text + ".", *kLabels);
}

// The dot-atom of RFC 5322, at a host name.
bool IsEmail(const std::string& text) {
  static const LazyRE2 kAtoms = {R"(([-\w!#$%&'*+/=?^`{|}~]+\.)+)"};
  const size_t at = text.find('@');
  return at != text.npos && RE2::FullMatch(text.substr(0, at) + ".", *kAtoms) &&
         IsHostname(text.substr(at + 1));
}

template <int Family>
bool IsAddress(const std::string& text) {
  in6_addr address;
  return text.find('\0') == text.npos && inet_pton(Family, text.c_str(), &address) == 1;
}

// RFC 3986, section 3.
bool IsUri(const std::string& text) {
  static const RE2* const kUri = [] {
    const auto any = [](const char* more) {
      return absl::StrCat(R"((?:[-\w.~!$&'()*+,;=)", more, "]|%[[:xdigit:]]{2})");
    };
    const std::string path = any(":@/") + "*";
    const std::string query = any(":@/?") + "*";
    const std::string authority =
        absl::StrCat("(?:", any(":"), R"(*@)?(?:\[[^\]]+\]|)", any(""), R"(*)(?::\d*)?)");
    return new RE2(absl::StrCat("[[:alpha:]][-+.[:alnum:]]*:(?://", authority, "(?:/", path,
                                ")?|/?(?:", any(":@"), path, R"()?)(?:\?)", query, ")?(?:#", query,
                                ")?"));
  }();
  if (!RE2::FullMatch(text, *kUri)) return false;
  const size_t bracket = text.find('[');
  return bracket == text.npos ||
         IsAddress<AF_INET6>(text.substr(bracket + 1, text.find(']') - bracket - 1));
}

bool IsUuid(const std::string& text) {
  static const LazyRE2 kUuid = {"[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}"};
  return RE2::FullMatch(text, *kUuid);
}

constexpr std::pair<const char*, FormatTest> kStringFormats[] = {
    {"date", IsDate},
    {"date-time", IsDateTime},
    {"email", IsEmail},
    {"hostname", IsHostname},
    {"ipv4", IsAddress<AF_INET>},
    {"ipv6", IsAddress<AF_INET6>},
    {"time", IsTime},
    {"uri", IsUri},
    {"uuid", IsUuid},
};

}  // namespace

FormatTest FindStringFormat(std::string_view name) {
  for (const auto& [known, test] : kStringFormats) {
    if (name == known) return test;
  }
  return nullptr;
}

}  // namespace values
