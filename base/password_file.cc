// SPDX-License-Identifier: Apache-2.0

#include "base/password_file.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/text_file.h"
#include "base/utf8.h"

namespace base {

absl::StatusOr<std::string> ReadPasswordFile(const std::string& path) {
  constexpr size_t kFileBytesMax = 4096;
  const auto refusal = [&](const char* why) {
    return absl::InvalidArgumentError(absl::StrCat(path, " ", why));
  };
  ASSIGN_OR_RETURN(const std::string bytes, ReadSmallFile(path, kFileBytesMax));
  const std::string text = PlainText(bytes);
  // A '?' from UTF-16 may stand for any character.
  const bool is_inexact = !IsUtf8(bytes) && text.contains('?');
  if (is_inexact || !IsUtf8(text) || text.contains('\0')) {
    return refusal("is not text in UTF-8");
  }
  const std::vector<std::string> lines = absl::StrSplit(text, '\n', absl::SkipWhitespace());
  if (lines.empty()) return refusal("is empty");
  if (lines.size() > 1) return refusal("has several lines, but must have only the password");
  const std::string& password = lines.front();
  // Such spaces are invisible, so both keeping and dropping them could lock a user out.
  if (absl::StripAsciiWhitespace(password) != password) {
    return refusal("has a space before or after the password");
  }
  if (std::ranges::any_of(password, absl::ascii_iscntrl)) return refusal("has a control character");
  return password;
}

}  // namespace base
