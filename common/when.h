// SPDX-License-Identifier: Apache-2.0
//
// when.h: moments and ages as people write them.
//
// Threads: any. Errors: InvalidArgument; the text says how to write it.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/configuration.pb.h"

namespace common {

// A revision, "now", "10m ago", or a date and time. `zone` is that of a time that names none. A
// text that could mean two moments is refused.
absl::StatusOr<datum::config::Moment> ParseMoment(const std::string& text, absl::TimeZone zone);
// With the zone of this process. A time that needs the zone is refused if TZ cannot be loaded.
absl::StatusOr<datum::config::Moment> ParseLocalMoment(const std::string& text);

// For example "90s", "1h30m", "30d" or "2 weeks". It is above 0.
absl::StatusOr<absl::Duration> ParseAge(const std::string& text);
// Whole days are written like "30d".
std::string FormatAge(int64_t seconds);

}  // namespace common
