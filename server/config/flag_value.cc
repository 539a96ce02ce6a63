// SPDX-License-Identifier: Apache-2.0

#include "server/config/flag_value.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "base/units.h"
#include "server/config/same_address.h"

namespace server {
namespace {

using Texts = std::vector<std::string>;

// Deadlines are nanoseconds in 64 bits, and must not overflow.
constexpr absl::Duration kDurationMax = absl::Hours(10 * 365 * 24);

absl::Status ReadNumber(const std::string& value, uint64_t* field) {
  ASSIGN_OR_RETURN(const WholeNumber number, ParseWholeNumber(value));
  if (number.negative) return Malformed(value, "a whole number");
  *field = number.size;
  return absl::OkStatus();
}

absl::Status ReadDuration(const std::string& value, base::Duration* field) {
  absl::Duration duration;
  if (!base::ParseDuration(value, &duration)) return Malformed(value, "a duration like 20s or 2h");
  *field = absl::ToChronoNanoseconds(std::clamp(duration, absl::ZeroDuration(), kDurationMax));
  return absl::OkStatus();
}

Texts Tidied(const Texts& items) {
  Texts kept;
  std::set<absl::string_view> seen;
  for (const std::string& item : items) {
    const absl::string_view text = absl::StripAsciiWhitespace(item);
    if (!text.empty() && seen.insert(text).second) kept.emplace_back(text);
  }
  return kept;
}

}  // namespace

absl::Status Malformed(const std::string& value, const std::string& takes) {
  return absl::InvalidArgumentError(absl::StrCat("'", value, "' is not ", takes));
}

absl::StatusOr<bool> ParseBool(const std::string& text) {
  static const std::set<std::string> kTrue = {"1", "t", "T", "true", "TRUE", "True"};
  static const std::set<std::string> kFalse = {"0", "f", "F", "false", "FALSE", "False"};
  if (kTrue.count(text) > 0) return true;
  if (kFalse.count(text) > 0) return false;
  return Malformed(text, "true or false");
}

absl::StatusOr<WholeNumber> ParseWholeNumber(const std::string& text) {
  std::string digits = absl::StrReplaceAll(absl::StripAsciiWhitespace(text), {{"_", ""}});
  const bool has_minus = digits.starts_with('-');
  if (has_minus) digits.erase(0, 1);
  uint64_t size = 0;
  const bool is_hex = digits.starts_with("0x") || digits.starts_with("0X");
  if (!(is_hex ? absl::SimpleHexAtoi(digits, &size) : absl::SimpleAtoi(digits, &size))) {
    double real = 0;
    if (is_hex || !absl::SimpleAtod(digits, &real) || !std::isfinite(real) || real < 0 ||
        real != std::floor(real)) {
      return Malformed(text, "a whole number");
    }
    size = static_cast<uint64_t>(std::min(real, static_cast<double>(kNumberMax)));
  }
  return WholeNumber{has_minus && size > 0, std::min(size, kNumberMax)};
}

Texts SplitList(const std::string& text) {
  return Tidied(absl::StrSplit(text, absl::ByAnyChar(",\r\n"), absl::SkipEmpty()));
}

FlagValue SetText(Field<std::string> field) {
  return {FlagKind::kText, [field](const std::string& value, Config* config) {
            *field.In(config) = value;
            return absl::OkStatus();
          }};
}

FlagValue SetTexts(Field<Texts> field) {
  return {FlagKind::kTexts,
          [field](const std::string& value, Config* config) {
            *field.In(config) = SplitList(value);
            return absl::OkStatus();
          },
          [field](const Texts& items, Config* config) {
            *field.In(config) = Tidied(items);
            return absl::OkStatus();
          }};
}

FlagValue SetAllowList(Field<Texts> field) {
  FlagValue list = SetTexts(std::move(field));
  list.set = [set = list.set](const std::string& value, Config* config) {
    if (!value.empty() && SplitList(value).empty()) return Malformed(value, "a list of names");
    return set(value, config);
  };
  list.set_items = [set = list.set_items](const Texts& items, Config* config) {
    if (Tidied(items).empty()) return absl::InvalidArgumentError("all names in it are empty");
    return set(items, config);
  };
  return list;
}

FlagValue SetUrls(Field<Texts> field) {
  return {FlagKind::kTexts, [field](const std::string& value, Config* config) {
            Texts urls;
            std::set<std::string> seen;
            for (std::string& url : SplitList(value)) {
              if (seen.insert(CanonicalUrl(url)).second) urls.push_back(std::move(url));
            }
            *field.In(config) = std::move(urls);
            return absl::OkStatus();
          }};
}

FlagValue SetBool(Field<bool> field) {
  return {FlagKind::kBool, [field](const std::string& value, Config* config) -> absl::Status {
            ASSIGN_OR_RETURN(*field.In(config), ParseBool(value));
            return absl::OkStatus();
          }};
}

FlagValue SetNumber(Field<uint64_t> field) {
  return {FlagKind::kNumber, [field](const std::string& value, Config* config) {
            return ReadNumber(value, field.In(config));
          }};
}

FlagValue SetNumberFromOne(Field<uint64_t> field) {
  return {FlagKind::kNumber, [field](const std::string& value, Config* config) -> absl::Status {
            ASSIGN_OR_RETURN(const WholeNumber number, ParseWholeNumber(value));
            *field.In(config) = number.negative ? 1 : std::max<uint64_t>(number.size, 1);
            return absl::OkStatus();
          }};
}

FlagValue SetMilliseconds(Field<base::Duration> field) {
  return {FlagKind::kNumber, [field](const std::string& value, Config* config) -> absl::Status {
            uint64_t count = 0;
            if (!ReadNumber(value, &count).ok()) return Malformed(value, "a number of ms");
            *field.In(config) = std::chrono::milliseconds(std::min<uint64_t>(count, UINT32_MAX));
            return absl::OkStatus();
          }};
}

FlagValue SetDuration(Field<base::Duration> field) {
  return {FlagKind::kDuration, [field](const std::string& value, Config* config) {
            return ReadDuration(value, field.In(config));
          }};
}

FlagValue Unused(FlagKind kind) {
  return {kind, [kind](const std::string& value, Config*) -> absl::Status {
            base::Duration duration{};
            switch (kind) {
              case FlagKind::kBool:
                return ParseBool(value).status();
              case FlagKind::kNumber:
                return ParseWholeNumber(value).status();
              case FlagKind::kDuration:
                return ReadDuration(value, &duration);
              case FlagKind::kText:
              case FlagKind::kTexts:
                break;
            }
            return absl::OkStatus();
          }};
}

}  // namespace server
