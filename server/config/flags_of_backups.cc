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
       "A file with public keys of age, one on each line. The member encrypts its backups and its "
       "archive for them. It notices when the file changes.",
       SetText({&Config::backup, &BackupConfig::recipients_file})},
      {"archive-url", group, "URL", "none",
       "The cluster copies full backups and its log to file:///PATH or s3://BUCKET/PREFIX. Give "
       "all members the same archive.",
       SetText({&Config::archive, &ArchiveConfig::url})},
      {"archive-interval", group, "duration", "500ms",
       "The time from one upload of new entries to the next. From 10ms to 1m.",
       SetDuration({&Config::archive, &ArchiveConfig::interval})},
      {"archive-backup-interval", group, "duration", "6h",
       "The time from one full backup in the archive to the next, if there were writes.",
       SetDuration({&Config::archive, &ArchiveConfig::backup_interval})},
      {"archive-window", group, "duration", "168h",
       "How far back the archive can restore. Objects that only older moments need are deleted. "
       "The archive remembers this, so the default holds only for a new one.",
       SetDuration({&Config::archive, &ArchiveConfig::window})},
      {"archive-verify-interval", group, "duration", "24h",
       "The time from one reading of the whole archive to the next. 0: never.",
       SetDuration({&Config::archive, &ArchiveConfig::verify_interval})},
      {"archive-verify-bytes-per-second", group, "bytes", "8388608",
       "The speed of that reading. A log object counts as at least 64 KiB. 0: no limit.",
       SetNumber({&Config::archive, &ArchiveConfig::verify_bytes_per_second})},
      {"archive-backlog-bytes", group, "bytes", "1073741824",
       "The log may grow to this size while the archive is behind. Beyond it, the archive gets a "
       "gap.",
       SetNumber({&Config::archive, &ArchiveConfig::backlog_bytes})},
      {"archive-instance-credentials", group, "bool", "false",
       "Asks the metadata service of the instance for S3 credentials, if there are no others.",
       SetBool({&Config::archive, &ArchiveConfig::instance_credentials})},
      {"standby-of", group, "URL", "none",
       "Follows this archive, and takes no writes. After `datumctl standby promote`, it is the "
       "default of --archive-url.",
       SetText({&Config::archive, &ArchiveConfig::standby_of})},
      {"standby-identity-file", group, "path", "none",
       "A file with secret keys of age, for --standby-of. The standby notices when it changes.",
       SetText({&Config::archive, &ArchiveConfig::identity_file})},
      {"restore-id", group, "name", "none",
       "When all members have started with a new name here, they replace the cluster by one from "
       "--restore-from. Each name acts once. The old data is set aside.",
       SetText({&Config::restore, &RestoreConfig::id})},
      {"restore-from", group, "source", "none",
       "'members', 'member:NAME', 'backups', 'archive', 'empty', the path of a backup or of a data "
       "directory, or "
       "the URL of a backup or of an archive.",
       SetText({&Config::restore, &RestoreConfig::from})},
      {"restore-to", group, "moment", "the newest",
       "A time, for 'backups' and archives. For an archive, it may also be a revision.",
       SetText({&Config::restore, &RestoreConfig::to})},
      {"restore-identity-file", group, "path", "none",
       "A file with secret keys of age, if the source is encrypted.",
       SetText({&Config::restore, &RestoreConfig::identity_file})},
      {"restore-bump-revision", group, "number", "1000000000",
       "The restore adds this to the revision and compacts, so that watchers read again. 0 keeps "
       "revisions and history.",
       SetNumber({&Config::restore, &RestoreConfig::bump_revision})},
  };
}

}  // namespace server
