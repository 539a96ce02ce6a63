// SPDX-License-Identifier: Apache-2.0

#include "server/backups/backup_folder.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "base/random.h"
#include "base/status.h"
#include "base/text_file.h"

namespace server {
namespace {

constexpr size_t kOwnerBytes = 8;

}  // namespace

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

BackupFolder::BackupFolder(BackupFolderOptions options)
    : options_(std::move(options)),
      owner_(absl::BytesToHexString(options_.data_dir_uuid.substr(0, kOwnerBytes))) {
  const std::pair<std::string, std::string> note =
      absl::StrSplit(base::ReadSmallFile(options_.number_file, 64).value_or(""), ' ');
  if (uint64_t number = 0; absl::SimpleAtoi(note.first, &number)) last_number_ = number;
  if (note.second.size() == owner_.size() && std::ranges::all_of(note.second, absl::ascii_isxdigit))
    owner_ = note.second;
}

absl::StatusOr<std::map<std::string, BackupFolder::Backups>> BackupFolder::ListByOwner(
    std::string_view suffix) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(options_.directory));
  std::map<std::string, Backups> found;
  for (const std::string& name : names) {
    const std::optional<BackupName> backup = BackupName::Parse(name);
    if (!backup || backup->member != options_.member_name ||
        backup->is_unfinished == suffix.empty())
      continue;
    const std::string& owner = backup->owner;
    if (owner.size() != owner_.size() || !std::ranges::all_of(owner, absl::ascii_isxdigit))
      continue;
    found[owner].emplace(backup->number,
                         Backup{absl::StrCat(options_.directory, "/", name), backup->unix_seconds});
  }
  return found;
}

absl::StatusOr<BackupFolder::Backups> BackupFolder::List(std::string_view suffix) {
  ASSIGN_OR_RETURN(auto by_owner, ListByOwner(suffix));
  return std::move(by_owner[owner_]);
}

absl::StatusOr<std::vector<std::string>> BackupFolder::SpareFiles(uint64_t wanted_bytes) {
  std::vector<std::string> spare;
  ASSIGN_OR_RETURN(auto unfinished, ListByOwner(kPartSuffix));
  unfinished.erase(owner_);
  for (const auto& [owner, backups] : unfinished) {
    for (const auto& [number, backup] : backups) spare.push_back(backup.path);
  }
  ASSIGN_OR_RETURN(const auto complete, ListByOwner(""));
  std::multimap<int64_t, std::pair<std::string, std::string>> by_age;
  for (const auto& [owner, backups] : complete) {
    int64_t unix_seconds = 0;
    for (const auto& [number, backup] : backups) {
      // A higher number is newer, also if the calendar was set back.
      unix_seconds = std::max(unix_seconds, backup.unix_seconds);
      by_age.emplace(unix_seconds, std::pair(owner, backup.path));
    }
  }
  for (; by_age.size() > options_.keep; by_age.erase(by_age.begin())) {
    const auto& [owner, path] = by_age.begin()->second;
    if (owner != owner_) spare.push_back(path);
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(options_.directory));
  for (const std::string& name : names) {
    const auto backup = BackupName::Parse(std::string(absl::StripSuffix(name, kUpgradeSuffix)));
    if (!name.ends_with(kUpgradeSuffix) || !backup || backup->member != options_.member_name)
      continue;
    const std::string path = absl::StrCat(options_.directory, "/", name);
    std::error_code error;
    const uint64_t freed = std::min(wanted_bytes, std::filesystem::file_size(path, error));
    if (std::filesystem::hard_link_count(path, error) == 1 && CheckRoom(wanted_bytes - freed).ok())
      spare.push_back(path);
  }
  return spare;
}

absl::StatusOr<int64_t> BackupFolder::Open() {
  // Parents are not created, because a missing one may be a disk that is not mounted.
  RETURN_IF_ERROR(files_.MakeDirectory(options_.directory));
  ASSIGN_OR_RETURN(const auto unfinished, List(kPartSuffix));
  for (const auto& [number, backup] : unfinished) RETURN_IF_ERROR(files_.Remove(backup.path));
  ASSIGN_OR_RETURN(const auto backups, List(""));
  return backups.empty() ? 0 : backups.rbegin()->second.unix_seconds;
}

// Errors are ignored, because a full data disk must not stop the backups. The next start then keeps
// one backup too many.
void BackupFolder::NoteNumber(uint64_t number) {
  if (!options_.number_file.empty())
    base::ReplaceFile(&files_, options_.number_file, absl::StrCat(number, " ", owner_))
        .IgnoreError();
}

absl::StatusOr<std::string> BackupFolder::KeepLaterBackup() {
  ASSIGN_OR_RETURN(const auto backups, List(""));
  uint64_t newest = backups.empty() ? 0 : backups.rbegin()->first;
  std::string kept;
  if (newest > last_number_.value_or(0) || backups.count(newest) > 1) {
    const std::string& path = backups.rbegin()->second.path;
    kept = path + (last_number_ ? kKeepSuffix : kUpgradeSuffix);
    std::error_code error;
    std::filesystem::create_hard_link(path, kept, error);
    // Some shares have no links.
    if (error && error != std::errc::file_exists) RETURN_IF_ERROR(files_.Rename(path, kept));
    RETURN_IF_ERROR(files_.SyncDirectory(options_.directory));
  }
  // A copy of this data directory may still run. With a new OWNER, neither deletes the other's
  // files.
  if (!kept.empty() && last_number_) {
    owner_ =
        absl::StrCat(absl::Hex(base::EntropySeed(), absl::kZeroPad16)).substr(0, owner_.size());
    newest = 0;
  }
  if (std::exchange(last_number_, newest) != newest || !kept.empty()) NoteNumber(newest);
  return kept;
}

absl::Status BackupFolder::CheckRoom(uint64_t bytes) const {
  return options_.check_reserve(options_.directory, bytes, options_.min_free_bytes);
}

absl::Status BackupFolder::MakeRoom(uint64_t bytes) {
  absl::Status room = CheckRoom(bytes);
  if (!absl::IsResourceExhausted(room)) return room;
  ASSIGN_OR_RETURN(const std::vector<std::string> spare, SpareFiles(bytes));
  for (const std::string& path : spare) {
    const absl::Status removed = files_.Remove(path);
    if (!removed.ok()) return {room.code(), absl::StrCat(room.message(), "; ", removed.message())};
    deleted_.push_back(path);
    room = CheckRoom(bytes);
    if (!absl::IsResourceExhausted(room)) break;
  }
  return room;
}

absl::Status BackupFolder::Begin(int64_t unix_seconds, uint64_t left) {
  RETURN_IF_ERROR(MakeRoom(left));
  ASSIGN_OR_RETURN(const auto backups, List(""));
  number_ = backups.empty() ? 1 : backups.rbegin()->first + 1;
  ASSIGN_OR_RETURN(const auto recipients, age::ReadRecipients(options_.recipients_file));
  NoteNumber(number_);
  const BackupName name = {options_.member_name, unix_seconds, owner_, number_,
                           !recipients.empty()};
  path_ = absl::StrCat(options_.directory, "/", name.Text());
  ASSIGN_OR_RETURN(file_, BackupFile::Create(path_, recipients));
  return absl::OkStatus();
}

absl::Status BackupFolder::Add(std::string_view bytes, uint64_t left) {
  // Others fill the disk too.
  RETURN_IF_ERROR(MakeRoom(bytes.size() + left));
  return file_->Add(bytes);
}

absl::Status BackupFolder::Complete() {
  last_number_ = number_;
  return file_->Complete();
}

absl::Status BackupFolder::DeleteOld() {
  ASSIGN_OR_RETURN(auto backups, List(""));
  absl::Status removed;
  // A copy of the directory may have written a backup meanwhile.
  for (; backups.size() > options_.keep && backups.begin()->first < number_;
       backups.erase(backups.begin())) {
    removed.Update(files_.Remove(backups.begin()->second.path));
  }
  return removed;
}

}  // namespace server
