// SPDX-License-Identifier: Apache-2.0
//
// Gives random text to datumctl's parsers of moments and ages. What they accept must mean
// the same when it is written out and read again.

#include <cstdint>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/when.h"
#include "glog/logging.h"

namespace client {
namespace {

using datum::config::Moment;

std::string Written(const Moment& moment) {
  if (moment.has_revision()) return absl::StrCat(moment.revision());
  if (moment.has_ago_ms()) return absl::StrCat(moment.ago_ms(), "ms ago");
  return absl::FormatTime(absl::FromUnixMillis(moment.time_ms()), absl::UTCTimeZone());
}

void CheckMoment(const std::string& text, absl::TimeZone zone) {
  const absl::StatusOr<Moment> moment = common::ParseMoment(text, zone);
  if (!moment.ok()) {
    CHECK(absl::IsInvalidArgument(moment.status())) << moment.status();
  } else if (moment->moment_case() == Moment::MOMENT_NOT_SET) {
    CHECK_EQ(absl::StripAsciiWhitespace(text), "now");
  } else {
    CHECK_GT(moment->revision() + moment->ago_ms() + moment->time_ms(), 0);
    // An offset can lead into a year with five digits.
    constexpr int64_t kYear10000Ms = 253'402'300'800'000;
    if (moment->time_ms() >= kYear10000Ms) return;
    CHECK_EQ(Written(common::ParseMoment(Written(*moment), zone).value()), Written(*moment));
  }
}

void CheckAge(const std::string& text) {
  const int64_t seconds = absl::ToInt64Seconds(common::ParseAge(text).value_or(absl::Seconds(1)));
  CHECK(seconds == 0 ||
        common::ParseAge(common::FormatAge(seconds)).value() == absl::Seconds(seconds))
      << seconds;
}

}  // namespace
}  // namespace client

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  const std::string text(reinterpret_cast<const char*>(bytes), size);
  // Its clocks skip and repeat hours.
  absl::TimeZone zone;
  CHECK(absl::LoadTimeZone("Europe/Berlin", &zone));
  client::CheckMoment(text, zone);
  client::CheckAge(text);
  return 0;
}
