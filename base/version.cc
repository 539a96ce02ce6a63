// SPDX-License-Identifier: Apache-2.0

#include "base/version.h"

#include "absl/strings/str_cat.h"

namespace base {

std::string VersionLines(std::string_view commit) {
  return absl::StrCat("Datum Version: ", kDatumVersion, "\nGit SHA: ", std::string(commit),
                      "\nFormats: 0 to ", kNewestFormat, "\n");
}

absl::Status NewerDataError(std::string_view found) {
  return absl::FailedPreconditionError(
      absl::StrCat(std::string(found), ". A newer Datum wrote it: this is Datum ", kDatumVersion,
                   ", which knows the formats up to ", kNewestFormat,
                   ". No data was changed. Use the newer version (docs/operations/upgrade.md)"));
}

absl::Status CheckFormatKnown(std::string_view what, Format format) {
  if (format <= kNewestFormat) return absl::OkStatus();
  return NewerDataError(absl::StrCat(std::string(what), " has format ", format));
}

}  // namespace base
