// SPDX-License-Identifier: Apache-2.0
//
// flag_value.h: the kinds of values that flags take.
//
// Each function returns a value that sets one field of the configuration, for example
// SetText(&Config::name) or SetText({&Config::client_tls, &TlsSettings::cert_file}).

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "server/config/flag.h"

namespace server {

// A field of the configuration, or of a struct in it.
template <typename T>
class Field {
 public:
  Field(T Config::*field)  // NOLINT: implicit, so that tables are short
      : find_([field](Config* config) { return &(config->*field); }) {}
  template <typename Outer, typename Inner>
  Field(Outer Config::*outer, T Inner::*inner)
      : find_([outer, inner](Config* config) { return &(config->*outer.*inner); }) {}

  T* In(Config* config) const { return find_(config); }

 private:
  std::function<T*(Config*)> find_;
};

FlagValue SetText(Field<std::string> field);
// See SplitList.
FlagValue SetTexts(Field<std::vector<std::string>> field);
// For a list that allows everybody while it is empty. Commas alone are an error.
FlagValue SetAllowList(Field<std::vector<std::string>> field);
// Of several spellings of one URL, the first one is kept.
FlagValue SetUrls(Field<std::vector<std::string>> field);
FlagValue SetBool(Field<bool> field);
// A larger number than kNumberMax counts as kNumberMax.
FlagValue SetNumber(Field<uint64_t> field);
// A smaller number than 1 counts as 1.
FlagValue SetNumberFromOne(Field<uint64_t> field);
FlagValue SetMilliseconds(Field<base::Duration> field);
// A Go duration, such as 1m30s. A negative one counts as 0, and the maximum is ten years.
FlagValue SetDuration(Field<base::Duration> field);
// Checks the value, and sets nothing.
FlagValue Unused(FlagKind kind);

// Far above all real sizes, and so small that sums do not overflow.
inline constexpr uint64_t kNumberMax = uint64_t{1} << 60;

struct WholeNumber {
  bool negative = false;
  uint64_t size = 0;
};
// Reads 10000, 10_000, 0x2710, and 1e+04 as Helm prints it. A 0 in front does not mean octal.
absl::StatusOr<WholeNumber> ParseWholeNumber(const std::string& text);

// Splits at commas and line ends. Leaves out spaces around items, and empty and repeated items.
std::vector<std::string> SplitList(const std::string& text);

absl::Status Malformed(const std::string& value, const std::string& takes);

}  // namespace server
