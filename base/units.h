// SPDX-License-Identifier: Apache-2.0
//
// units.h: sizes and durations as people write them.
//
// Threads: any.

#pragma once

#include <string>

#include "absl/time/time.h"

namespace base {

// A duration as in Go, such as 1m30s, or one with longer units or names: 7d, 2 weeks.
bool ParseDuration(const std::string& text, absl::Duration* duration);

// These two return the digits of a whole number, and leave any other text as it is.
// 1GiB and 1Gi are 2^30 bytes, and 1GB is 10^9. 1G could mean either.
std::string InBytes(const std::string& text);
std::string InUnitsOf(absl::Duration unit, const std::string& text);

}  // namespace base
