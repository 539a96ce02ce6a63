// SPDX-License-Identifier: Apache-2.0

#include "server/config/settings.h"

#include <filesystem>
#include <map>
#include <string>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "base/units.h"
#include "server/config/adjust.h"

namespace server {
namespace {

bool Exists(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

// Templates and files from Windows leave spaces and line ends around values. They are removed,
// unless the value must be equal to something that has them too.
bool KeepsSpaces(const Setting& setting) {
  const Flag& flag = *setting.flag;
  if (flag.takes == "path" || flag.takes == "file") return Exists(setting.value);
  // The default data directory.
  if (flag.name == "name") return Exists(setting.value + ".datum");
  return flag.name == "initial-cluster-token" || flag.name == "discovery-token" ||
         flag.name == "discovery-password";
}

std::string ValueOf(const Setting& setting, std::vector<std::string>* warnings) {
  std::string trimmed(absl::StripAsciiWhitespace(setting.value));
  if (trimmed == setting.value || !KeepsSpaces(setting)) return trimmed;
  warnings->push_back(
      absl::StrCat("space or line end kept in a value setting=", base::Quoted(setting.shown_name)));
  return setting.value;
}

std::string InUnitOf(const Flag& flag, const std::string& value) {
  if (flag.takes == "ms") return base::InUnitsOf(absl::Milliseconds(1), value);
  if (flag.takes == "seconds") return base::InUnitsOf(absl::Seconds(1), value);
  return flag.takes == "bytes" ? base::InBytes(value) : value;
}

absl::Status Set(const Setting& setting, const std::string& value, Config* config) {
  const FlagValue& target = setting.flag->value;
  absl::Status status = setting.items.has_value() && target.set_items != nullptr
                            ? target.set_items(*setting.items, config)
                            : target.set(InUnitOf(*setting.flag, value), config);
  if (status.ok()) return status;
  return absl::InvalidArgumentError(
      absl::StrCat(setting.shown_name, ": ", status.message(),
                   setting.flag->takes == "bytes" ? ", or a size like 1GiB" : ""));
}

}  // namespace

std::string TrimmedValue(const Setting& setting) {
  std::vector<std::string> unused;
  return ValueOf(setting, &unused);
}

absl::StatusOr<CommandLine> ApplySettings(const std::vector<Setting>& settings) {
  CommandLine line;
  std::map<const Flag*, const Setting*> last;
  for (const Setting& setting : settings) last[setting.flag] = &setting;
  for (const Setting& setting : settings) {
    const Flag& flag = *setting.flag;
    const std::string value = ValueOf(setting, &line.warnings);
    RETURN_IF_ERROR(Set(setting, value, &line.config));
    const Setting& counting = *last[&flag];
    if (&counting != &setting) {
      if (!IsUsed(flag) || counting.value == setting.value) continue;
      line.warnings.push_back(
          absl::StrCat("setting ignored setting=", base::Quoted(setting.shown_name), " cause=",
                       base::Quoted(counting.shown_name == setting.shown_name
                                        ? "it is given again, and the last value counts"
                                        : absl::StrCat(counting.shown_name, " overrides it"))));
      continue;
    }
    if (!value.empty()) line.given.insert(flag.name);
    if (!IsUsed(flag) && !AsksForNothing(flag, value)) {
      line.without_effect.push_back(setting.shown_name);
    }
  }
  for (std::string& warning : AdjustConfig(line.given, &line.config)) {
    line.warnings.push_back(std::move(warning));
  }
  return line;
}

}  // namespace server
