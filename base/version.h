// SPDX-License-Identifier: Apache-2.0
//
// version.h: the version of Datum, and the formats that this build knows.
//
// A format names everything that members store, send each other and hash
// (docs/adr/0011-formats.md).

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace base {

inline constexpr char kDatumVersion[] = "0.5.0";

using Format = uint32_t;
// Data and members that state no format have this one. Data of format 0 opens as format 1.
inline constexpr Format kUnstatedFormat = 1;
inline constexpr Format kNewestFormat = 8;

// The lines of `--version` after the first. `commit` is the one that the program was built from.
std::string VersionLines(std::string_view commit);

// The error for data that only a newer Datum can read. `found` says what was found where. It is
// FailedPrecondition and never DataLoss, because a member replaces damaged data.
absl::Status NewerDataError(std::string_view found);

// NewerDataError if this build does not know `format`. `what` names the data.
absl::Status CheckFormatKnown(std::string_view what, Format format);

}  // namespace base
