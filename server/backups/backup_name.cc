// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_name.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "server/backups/backup_file.h"

namespace server {

std::optional<BackupName> BackupName::Parse(const std::string& name) {
  BackupName parsed;
  absl::string_view rest = name;
  parsed.is_unfinished = absl::ConsumeSuffix(&rest, std::string(kPartSuffix));
  parsed.is_encrypted = absl::ConsumeSuffix(&rest, ".age");
  const std::vector<std::string> parts = absl::StrSplit(absl::StripSuffix(rest, ".db"), '-');
  if (parts.size() < 4) return std::nullopt;
  const std::string& date = parts[parts.size() - 3];
  absl::Time time;
  // absl's %E4Y does not parse a year that other digits follow.
  if (date.size() < 8 ||
      !absl::ParseTime("%Y-%m%dT%H%M%SZ", date.substr(0, 4) + "-" + date.substr(4), &time,
                       nullptr) ||
      !absl::SimpleAtoi(parts.back(), &parsed.number)) {
    return std::nullopt;
  }
  parsed.member = absl::StrJoin(parts.begin(), parts.end() - 3, "-");
  parsed.unix_seconds = absl::ToUnixSeconds(time);
  parsed.owner = parts[parts.size() - 2];
  return parsed.Text() == name ? std::optional(parsed) : std::nullopt;
}

std::string BackupName::Text() const {
  const std::string time = absl::FormatTime("%E4Y%m%dT%H%M%SZ", absl::FromUnixSeconds(unix_seconds),
                                            absl::UTCTimeZone());
  return absl::StrCat(member, "-", time, "-", owner, "-", number, ".db", is_encrypted ? ".age" : "",
                      is_unfinished ? std::string(kPartSuffix) : "");
}

}  // namespace server
