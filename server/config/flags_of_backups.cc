// SPDX-License-Identifier: Apache-2.0

#include "server/config/flag_value.h"

namespace server {

std::vector<Flag> BackupFlags() {
  const std::string group = "Backups";
  return {
      {"backup-dir", group, "path", "none",
       "The member writes backups into this directory, and creates it if its parent exists. "
       "Members may share it.",
       SetText({&Config::backup, &BackupConfig::directory})},
      {"backup-interval", group, "duration", "1h",
       "The time from one backup to the next. At least 1s.",
       SetDuration({&Config::backup, &BackupConfig::interval})},
      {"backup-keep", group, "number", "24",
       "How many of its backups the member keeps. It deletes the oldest one after it has written "
       "and verified a new one.",
       SetNumber({&Config::backup, &BackupConfig::keep})},
      {"backup-recipients-file", group, "path", "none",
       "A file with public keys of age, one on each line. The member encrypts its backups for "
       "them. It reads the file again for each backup.",
       SetText({&Config::backup, &BackupConfig::recipients_file})},
  };
}

}  // namespace server
