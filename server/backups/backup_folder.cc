// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_folder.h"

#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "server/backups/disk_reserve.h"

namespace server {
namespace {

constexpr char kTimeFormat[] = "%E4Y%m%dT%H%M%SZ";
constexpr char kEncryptedSuffix[] = ".age";
constexpr size_t kOwnerBytes = 8;

}  // namespace

BackupFolder::BackupFolder(BackupFolderOptions options)
    : options_(std::move(options)),
      owner_(absl::BytesToHexString(options_.data_dir_uuid.substr(0, kOwnerBytes))) {}

std::string BackupFolder::NameOf(int64_t unix_seconds, uint64_t number) const {
  const std::string time =
      absl::FormatTime(kTimeFormat, absl::FromUnixSeconds(unix_seconds), absl::UTCTimeZone());
  return absl::StrCat(options_.member_name, "-", time, "-", owner_, "-", number, ".db");
}

absl::StatusOr<std::multimap<uint64_t, BackupFolder::Backup>> BackupFolder::List(
    std::string_view suffix) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(options_.directory));
  std::multimap<uint64_t, Backup> found;
  for (const std::string& name : names) {
    const std::vector<std::string> parts = absl::StrSplit(name, '-');
    if (parts.size() < 4) continue;
    const std::string& date = parts[parts.size() - 3];
    uint64_t number = 0;
    absl::Time time;
    // absl's %E4Y does not parse a year that other digits follow.
    if (date.size() < 8 ||
        !absl::ParseTime("%Y-%m%dT%H%M%SZ", date.substr(0, 4) + "-" + date.substr(4), &time,
                         nullptr) ||
        !absl::SimpleAtoi(parts.back().substr(0, parts.back().find('.')), &number)) {
      continue;
    }
    const int64_t unix_seconds = absl::ToUnixSeconds(time);
    const std::string plain = NameOf(unix_seconds, number);
    const std::string end(suffix);
    if (name != plain + end && name != absl::StrCat(plain, kEncryptedSuffix, end)) continue;
    found.emplace(number, Backup{absl::StrCat(options_.directory, "/", name), unix_seconds});
  }
  return found;
}

absl::StatusOr<int64_t> BackupFolder::Open() {
  // Parents are not created, because a missing one may be a disk that is not mounted.
  RETURN_IF_ERROR(files_.MakeDirectory(options_.directory));
  ASSIGN_OR_RETURN(const auto unfinished, List(kPartSuffix));
  for (const auto& [number, backup] : unfinished) RETURN_IF_ERROR(files_.Remove(backup.path));
  ASSIGN_OR_RETURN(const auto backups, List(""));
  return backups.empty() ? 0 : backups.rbegin()->second.unix_seconds;
}

absl::Status BackupFolder::CheckRoom(uint64_t bytes) const {
  return CheckReserve(options_.directory, bytes, options_.min_free_bytes);
}

absl::Status BackupFolder::Begin(int64_t unix_seconds, uint64_t left) {
  RETURN_IF_ERROR(CheckRoom(left));
  ASSIGN_OR_RETURN(const auto backups, List(""));
  const uint64_t number = backups.empty() ? 1 : backups.rbegin()->first + 1;
  path_ = absl::StrCat(options_.directory, "/", NameOf(unix_seconds, number));
  ASSIGN_OR_RETURN(const auto recipients, age::ReadRecipients(options_.recipients_file));
  if (!recipients.empty()) path_ += kEncryptedSuffix;
  ASSIGN_OR_RETURN(file_, BackupFile::Create(path_, recipients));
  return absl::OkStatus();
}

absl::Status BackupFolder::Add(std::string_view bytes, uint64_t left) {
  // Others fill the disk too.
  RETURN_IF_ERROR(CheckRoom(bytes.size() + left));
  return file_->Add(bytes);
}

absl::Status BackupFolder::Complete() { return file_->Complete(); }

absl::Status BackupFolder::DeleteOld() {
  ASSIGN_OR_RETURN(auto backups, List(""));
  absl::Status removed;
  for (; backups.size() > options_.keep; backups.erase(backups.begin())) {
    removed.Update(files_.Remove(backups.begin()->second.path));
  }
  return removed;
}

}  // namespace server
