// SPDX-License-Identifier: Apache-2.0
//
// backup_name.h: the name of a scheduled backup, MEMBER-TIME-OWNER-NUMBER.db (backup_folder.h).

#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace server {

// The second names of BackupFolder::KeepLaterBackup.
inline constexpr char kKeepSuffix[] = ".keep";
inline constexpr char kUpgradeSuffix[] = ".upgrade";

struct BackupName {
  // Empty for any other file.
  static std::optional<BackupName> Parse(const std::string& name);
  std::string Text() const;

  std::string member;
  int64_t unix_seconds = 0;
  std::string owner;
  uint64_t number = 0;
  bool is_encrypted = false;
  bool is_unfinished = false;
};

}  // namespace server
