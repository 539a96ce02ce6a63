// SPDX-License-Identifier: Apache-2.0
//
// backup_folder.h: the backups of one member in --backup-dir.
//
// A file is named MEMBER-TIME-OWNER-NUMBER.db. OWNER comes from the uuid of the data directory.
// Name and ids would not do: a member that begins again with an empty directory has the old ones,
// and its empty backups would replace the last copies of the data. NUMBER gives the order, because
// the calendar can be set back. An encrypted one ends with .db.age.
//
// A directory takes a random OWNER when it finds that a copy of it has used the present one.
// Files with the same MEMBER and another OWNER are deleted only to make room. All other files are
// left alone.
//
// Threads: one at a time. Each function may hang with the disk.
// Errors:  those of BackupFile; ResourceExhausted if the disk would become too full.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/file.h"
#include "server/backups/backup_file.h"
#include "server/backups/disk_reserve.h"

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

struct BackupFolderOptions {
  std::string directory;
  std::string member_name;
  std::string data_dir_uuid;
  // At least 1.
  uint64_t keep = 1;
  // --min-free-bytes.
  uint64_t min_free_bytes = 0;
  // Read for each backup, so that keys rotate. Empty: the backups are not encrypted.
  std::string recipients_file;
  // A file in the data directory, for the number and OWNER of the last backup. Empty: there is
  // none.
  std::string number_file;
  // Tests replace it.
  std::function<decltype(CheckReserve)> check_reserve = CheckReserve;
};

class BackupFolder {
 public:
  explicit BackupFolder(BackupFolderOptions options);

  // Creates the directory if it is missing, and deletes the unfinished files of this member.
  // Returns the time of its last backup in Unix seconds, or 0 if it has none.
  absl::StatusOr<int64_t> Open();

  // If the data directory is older than the newest backup, that backup may be the last copy of the
  // later writes. So the file gets a second name, which is never deleted. A directory of release
  // 0.3 cannot tell its age, so that second name stays only while there is room. Returns the path,
  // or "".
  absl::StatusOr<std::string> KeepLaterBackup();

  // The steps of one backup. `left` is the number of bytes that will follow.
  absl::Status Begin(int64_t unix_seconds, uint64_t left);
  absl::Status Add(std::string_view bytes, uint64_t left);
  absl::Status Complete();
  // Deletes the file that was begun, unless it is complete.
  void Abandon() { file_ = nullptr; }

  // Deletes the oldest backups, so that `keep` remain.
  absl::Status DeleteOld();

  // The path of the backup that was last begun.
  const std::string& path() const { return path_; }

  // The files of earlier data directories that were deleted to make room, since the last call.
  std::vector<std::string> TakeDeleted() { return std::exchange(deleted_, {}); }

 private:
  struct Backup {
    std::string path;
    int64_t unix_seconds = 0;
  };
  // By their numbers.
  using Backups = std::multimap<uint64_t, Backup>;

  // The files of this member whose names end with the further `suffix`, by their owners.
  absl::StatusOr<std::map<std::string, Backups>> ListByOwner(std::string_view suffix);
  // The same, but only the files of this data directory.
  absl::StatusOr<Backups> List(std::string_view suffix);
  // The paths that MakeRoom may delete, the least valuable first.
  absl::StatusOr<std::vector<std::string>> SpareFiles(uint64_t wanted_bytes);
  void NoteNumber(uint64_t number);
  absl::Status CheckRoom(uint64_t bytes) const;
  absl::Status MakeRoom(uint64_t bytes);

  const BackupFolderOptions options_;
  std::string owner_;
  // The numbers of the last backup that this directory has written, and of the one that it has
  // begun.
  std::optional<uint64_t> last_number_;
  uint64_t number_ = 0;
  base::PosixFileSystem files_;
  std::string path_;
  std::vector<std::string> deleted_;
  std::unique_ptr<BackupFile> file_;
};

}  // namespace server
