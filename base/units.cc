// SPDX-License-Identifier: Apache-2.0

#include "base/units.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace base {
namespace {

// Removes the characters at the front of `rest` that pass the test, and returns them.
absl::string_view Take(absl::string_view* rest, bool (*test)(unsigned char)) {
  *rest = absl::StripLeadingAsciiWhitespace(*rest);
  const auto taken =
      rest->substr(0, std::find_if_not(rest->begin(), rest->end(), test) - rest->begin());
  rest->remove_prefix(taken.size());
  return taken;
}

bool IsOfNumber(unsigned char letter) { return absl::ascii_isdigit(letter) || letter == '.'; }

constexpr std::pair<const char*, int> kMillisecondsOfUnits[] = {
    {" ms ", 1},
    {" s sec secs second seconds ", 1000},
    {" m min mins minute minutes ", 60'000},
    {" h hour hours ", 3'600'000},
    {" d day days ", 86'400'000},
    {" w week weeks ", 604'800'000},
};

}  // namespace

bool ParseDuration(const std::string& text, absl::Duration* duration) {
  // Go writes microseconds with one of two Greek letters.
  const std::string ascii = absl::StrReplaceAll(text, {{"\u00b5s", "us"}, {"\u03bcs", "us"}});
  if (absl::ParseDuration(ascii, duration)) return true;
  *duration = absl::ZeroDuration();
  absl::string_view rest = absl::StripAsciiWhitespace(text);
  do {
    double number = 0;
    if (!absl::SimpleAtod(Take(&rest, IsOfNumber), &number)) return false;
    const std::string name = absl::StrCat(" ", Take(&rest, absl::ascii_isalpha), " ");
    const auto has_name = [&](const auto& unit) { return absl::StrContains(unit.first, name); };
    const auto* const unit = std::ranges::find_if(kMillisecondsOfUnits, has_name);
    if (unit == std::end(kMillisecondsOfUnits)) return false;
    *duration += number * absl::Milliseconds(unit->second);
  } while (!rest.empty());
  return true;
}

std::string InBytes(const std::string& text) {
  absl::string_view rest = text;
  double bytes = 0;
  if (!absl::SimpleAtod(Take(&rest, IsOfNumber), &bytes)) return text;
  const std::string unit = absl::AsciiStrToUpper(absl::StripAsciiWhitespace(rest));
  if (unit != "B") {
    const size_t power = absl::string_view("KMGT").find(unit[0]) + 1;
    const std::string ending = power == 0 ? "" : unit.substr(1);
    if (ending != "B" && ending != "I" && ending != "IB") return text;
    bytes *= std::pow(ending == "B" ? 1000 : 1024, power);
  }
  return bytes < 0x1p63 ? absl::StrCat(std::llround(bytes)) : text;
}

std::string InUnitsOf(absl::Duration unit, const std::string& text) {
  absl::Duration duration;
  const bool is_whole =
      base::ParseDuration(text, &duration) && duration % unit == absl::ZeroDuration();
  return is_whole ? absl::StrCat(duration / unit) : text;
}

}  // namespace base
