// SPDX-License-Identifier: Apache-2.0
//
// violation_text.h: a violation in one line, for errors and for datumctl.

#pragma once

#include <string>

#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "proto/policy.pb.h"

namespace common {

// For example `line 3, at /pool/size: must be at most 100`, behind the quoted key.
inline std::string TextOfViolation(const std::string& quoted_key,
                                   const datum::policy::Violation& violation) {
  std::string text = quoted_key;
  if (violation.line() > 0) absl::StrAppend(&text, ", line ", violation.line());
  if (!violation.path().empty()) absl::StrAppend(&text, ", at ", base::Printable(violation.path()));
  return absl::StrCat(text, ": ", base::Printable(violation.reason()));
}

}  // namespace common
