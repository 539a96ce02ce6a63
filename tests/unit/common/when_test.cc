// SPDX-License-Identifier: Apache-2.0

#include "common/when.h"

#include <string>

#include "gtest/gtest.h"

namespace common {
namespace {

// The moment, or the error.
std::string Parsed(const std::string& text) {
  absl::TimeZone berlin;
  EXPECT_TRUE(absl::LoadTimeZone("Europe/Berlin", &berlin));
  const auto moment = ParseMoment(text, berlin);
  return moment.ok() ? moment->ShortDebugString() : std::string(moment.status().message());
}

TEST(WhenTest, TakesRevisionsAgesAndTimes) {
  EXPECT_EQ(Parsed("42"), "revision: 42");
  EXPECT_EQ(Parsed("now"), "");
  EXPECT_EQ(Parsed("10m ago"), "ago_ms: 600000");
  EXPECT_EQ(Parsed(" 1 hour 30 minutes ago "), "ago_ms: 5400000");
  EXPECT_EQ(Parsed("1.5d ago"), "ago_ms: 129600000");
  for (const char* text :
       {"2026-03-01 14:30", "2026-03-01T14:30:00", "2026-03-01T13:30:00.000Z",
        "2026-03-01 13:30 UTC", "2026-03-01 15:30:00 +0200", "2026-03-01T08:30-05:00"}) {
    EXPECT_EQ(Parsed(text), "time_ms: 1772371800000") << text;
  }
}

TEST(WhenTest, SaysWhyItRefuses) {
  for (const auto& [text, reason] : std::initializer_list<std::pair<const char*, const char*>>{
           {"2026-10-25 02:30", "Write 2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00"},
           {"2026-03-29 02:30", "does not exist"},
           {"2026-03-01", "whole day"},
           {"01/02/2026 10:00", "ambiguous"},
           {"14:30", "ambiguous"},
           {"yesterday", "ambiguous"},
           {"1M ago", "months"},
           {"10m", "\"10m ago\""},
           {"2026-03-01 14:30 CST", "offset"},
           {"2026-03-01 25:00", "not a valid"},
           {"10 ago", "not a duration"},
           {"0", "no revision"},
           {"", "no time"}}) {
    EXPECT_NE(Parsed(text).find(reason), std::string::npos) << Parsed(text);
  }
}

TEST(LocalMomentTest, AZoneThatCannotBeLoadedIsNotUtc) {
  for (const char* tz : {"KST-9", "Asia/Seol"}) {
    setenv("TZ", tz, 1);
    EXPECT_FALSE(ParseLocalMoment("2026-01-01 12:00").ok()) << tz;
    EXPECT_TRUE(ParseLocalMoment("2026-01-01 12:00Z").ok()) << tz;
    EXPECT_TRUE(ParseLocalMoment("5m ago").ok()) << tz;
  }
  for (const char* tz : {"", "GMT0BST,M3.5.0/1,M10.5.0", "UTC0", "UTC"}) {
    setenv("TZ", tz, 1);
    EXPECT_EQ(ParseLocalMoment("2026-01-01 12:00").value().time_ms(), 1'767'268'800'000) << tz;
  }
}

}  // namespace
}  // namespace common
