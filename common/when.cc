// SPDX-License-Identifier: Apache-2.0

#include "common/when.h"

#include <algorithm>
#include <cstdlib>
#include <ctime>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/units.h"

namespace common {
namespace {

using datum::config::Moment;

constexpr int64_t kDaySeconds = 86'400;

template <typename... Parts>
absl::Status Bad(absl::string_view text, const Parts&... why) {
  return absl::InvalidArgumentError(absl::StrCat("'", text, "' ", why...));
}

// `text` is "YYYY-MM-DDThh:mm", perhaps with seconds and a zone.
absl::StatusOr<absl::Time> ParseDateAndTime(const std::string& given, const std::string& text,
                                            absl::TimeZone zone) {
  absl::Time time;
  for (const char* format : {"%Y-%m-%dT%H:%M:%E*S%Ez", "%Y-%m-%dT%H:%M%Ez"}) {
    if (absl::ParseTime(format, text, &time, nullptr)) return time;
  }
  if (!absl::ParseTime("%Y-%m-%dT%H:%M:%E*S", text, &time, nullptr) &&
      !absl::ParseTime("%Y-%m-%dT%H:%M", text, &time, nullptr)) {
    return Bad(given,
               "is not a valid date and time. Write a zone as Z or as an offset like +01:00");
  }
  const absl::TimeZone::CivilInfo written = absl::UTCTimeZone().At(time);
  const absl::TimeZone::TimeInfo local = zone.At(written.cs);
  if (local.kind == absl::TimeZone::TimeInfo::SKIPPED) {
    return Bad(given, "does not exist in your time zone, because the clocks went forward");
  }
  if (local.kind == absl::TimeZone::TimeInfo::REPEATED) {
    return Bad(given, "is ambiguous, because the clocks went back. Write ",
               absl::FormatTime(local.pre, zone), " or ", absl::FormatTime(local.post, zone));
  }
  return local.pre + written.subsecond;
}

// Abseil takes UTC for a misspelt name, for a missing file, and for a rule like KST-9.
bool MeansUtc(absl::string_view tz, int64_t time_ms) {
  const auto seconds = static_cast<std::time_t>(time_ms / 1000);
  std::tm local = {};
  tzset();
  if (localtime_r(&seconds, &local) == nullptr || local.tm_gmtoff != 0) return false;
  const bool is_rule = absl::StrContains(tz.substr(0, tz.find('/')), '0');
  const std::string name = absl::AsciiStrToLower(absl::StripPrefix(tz, ":"));
  return is_rule || name.empty() || name.ends_with("utc") || name.ends_with("gmt") ||
         name.ends_with("localtime");
}

}  // namespace

absl::StatusOr<absl::Duration> ParseAge(const std::string& text) {
  absl::Duration age;
  if (!base::ParseDuration(text, &age)) {
    return Bad(text,
               absl::StrContains(text, "mo") || absl::StrContains(text, 'M') ||
                       (absl::StrContains(text, 'y') && !absl::StrContains(text, "ay"))
                   ? "is ambiguous, because months and years differ in length. Write days: 30d"
                   : "is not a duration like 90s, 10m, 2h or 30d");
  }
  if (age <= absl::ZeroDuration() || age > absl::Seconds(36'500 * kDaySeconds)) {
    return Bad(text, "is not a duration above 0 and up to 36500d");
  }
  return age;
}

std::string FormatAge(int64_t seconds) {
  if (seconds % kDaySeconds == 0) return absl::StrCat(seconds / kDaySeconds, "d");
  return absl::FormatDuration(absl::Seconds(seconds));
}

absl::StatusOr<Moment> ParseMoment(const std::string& given, absl::TimeZone zone) {
  absl::string_view text = absl::StripAsciiWhitespace(given);
  Moment moment;
  if (text == "now") return moment;
  if (int64_t revision = 0; absl::SimpleAtoi(text, &revision)) {
    if (revision < 1) return Bad(given, "is no revision: the first one is 1");
    moment.set_revision(revision);
    return moment;
  }
  if (absl::ConsumeSuffix(&text, "ago")) {
    ASSIGN_OR_RETURN(const absl::Duration age,
                     ParseAge(std::string(absl::StripAsciiWhitespace(text))));
    // The age was computed with doubles, so it is rounded.
    moment.set_ago_ms(
        std::max<int64_t>((age + absl::Microseconds(500)) / absl::Milliseconds(1), 1));
    return moment;
  }
  if (ParseAge(given).ok()) return Bad(given, "is a duration. Write \"", text, " ago\"");
  constexpr size_t kDateBytes = 10;
  absl::CivilDay day;
  if (text.size() < kDateBytes || text[4] != '-' ||
      !absl::ParseCivilTime(text.substr(0, kDateBytes), &day)) {
    return Bad(given, "is ambiguous or no time. Write a revision, \"10m ago\", or a date and time ",
               "like \"2026-03-01 14:30\"");
  }
  if (text.size() == kDateBytes) {
    return Bad(given, "is ambiguous, because it is a whole day. Write \"", text, " 00:00\" or \"",
               text, " 23:59:59\"");
  }
  std::string joined = absl::StrCat(text.substr(0, kDateBytes), "T", text.substr(kDateBytes + 1));
  std::erase(joined, ' ');
  if (absl::EndsWith(joined, "UTC")) joined.replace(joined.size() - 3, 3, "Z");
  ASSIGN_OR_RETURN(const absl::Time time, ParseDateAndTime(given, joined, zone));
  moment.set_time_ms(std::max<int64_t>(absl::ToUnixMillis(time), 1));
  return moment;
}

absl::StatusOr<Moment> ParseLocalMoment(const std::string& text) {
  const absl::TimeZone zone = absl::LocalTimeZone();
  ASSIGN_OR_RETURN(Moment moment, ParseMoment(text, zone));
  const char* const tz = std::getenv("TZ");
  if (tz == nullptr || zone != absl::UTCTimeZone() || MeansUtc(tz, moment.time_ms())) return moment;
  ASSIGN_OR_RETURN(const Moment elsewhere, ParseMoment(text, absl::FixedTimeZone(3600)));
  if (elsewhere.time_ms() == moment.time_ms()) return moment;
  return Bad(text, "needs a zone, but TZ=", tz, " cannot be loaded. Add an offset like +01:00");
}

}  // namespace common
