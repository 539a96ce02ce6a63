// SPDX-License-Identifier: Apache-2.0

#include "server/disk/member_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/random.h"
#include "base/status.h"
#include "server/disk/data_dir.h"
#include "server/disk/etcd_directory.h"

namespace server {
namespace {

constexpr char kPlaceholderHead[] = "Datum placeholder ";
constexpr char kPlaceholderText[] = R"(

This is no database and no backup. Datum keeps its data beside the folder member/.
This file stops etcd from starting here with old data. If the file db.etcd is
beside it, that is etcd's database from before the takeover.

If you remove or replace member/, Datum sets its data aside at the next start.
)";
constexpr size_t kNumberDigits = 9;

absl::Status Failed(const std::string& path, int reason) {
  return absl::FailedPreconditionError(absl::StrCat(path, ": ", strerror(reason)));
}

// The first bytes of a file. Errors: NotFound only if it surely does not exist.
absl::StatusOr<std::string> HeadOf(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return errno == ENOENT ? absl::NotFoundError(path) : Failed(path, errno);
  std::string head(64, '\0');
  const ssize_t bytes = read(fd, head.data(), head.size());
  const int reason = errno;
  close(fd);
  if (bytes < 0) return Failed(path, reason);
  head.resize(bytes);
  return head;
}

bool HasFileEndingWith(const std::string& directory, const char* suffix) {
  return std::ranges::any_of(NamesIn(directory),
                             [&](const std::string& name) { return name.ends_with(suffix); });
}

// Links etcd's database to a second name, which keeps it when the placeholder replaces the first.
absl::Status KeepDatabase(const MemberFolder& folder, const std::string& number) {
  const std::string kept = folder.kept_database();
  std::error_code error;
  if (!Exists(folder.database()) || std::filesystem::equivalent(folder.database(), kept, error)) {
    return absl::OkStatus();
  }
  base::PosixFileSystem files;
  if (Exists(kept)) RETURN_IF_ERROR(files.Rename(kept, absl::StrCat(kept, ".", number)));
  if (link(folder.database().c_str(), kept.c_str()) != 0) return Failed(kept, errno);
  return files.SyncDirectory(folder.snapshots());
}

}  // namespace

absl::StatusOr<MemberFolder> MemberFolder::Read(const std::string& data_dir) {
  MemberFolder folder{data_dir + "/member"};
  const absl::StatusOr<std::string> mark = HeadOf(absl::StrCat(data_dir, "/", kMemberMark));
  const absl::StatusOr<std::string> head = HeadOf(folder.database());
  if (!absl::IsNotFound(mark.status())) RETURN_IF_ERROR(mark.status());
  if (!absl::IsNotFound(head.status())) RETURN_IF_ERROR(head.status());
  // A link to a disk that is not mounted.
  std::error_code error;
  if (std::filesystem::is_symlink(folder.path, error) && !Exists(folder.path)) {
    return Failed(folder.path, ENOENT);
  }
  folder.mark = mark.value_or("");
  if (head.ok() && absl::StartsWith(*head, kPlaceholderHead)) {
    folder.kind = Kind::kPlaceholder;
    folder.number = head->substr(strlen(kPlaceholderHead), kNumberDigits);
    // If the mark matches the placeholder, a start has used it already, and member/restored is only
    // left over from a copy.
    if (folder.number != folder.mark && Exists(folder.restored())) folder.kind = Kind::kRestored;
  } else if (head.ok() || HasFileEndingWith(folder.log(), ".wal") ||
             Exists(folder.kept_database())) {
    folder.kind = Kind::kOfEtcd;
  }
  return folder;
}

bool IsPlaceholder(const std::string& path) {
  return HeadOf(path).value_or("").starts_with(kPlaceholderHead);
}

absl::StatusOr<std::string> WritePlaceholder(const std::string& data_dir) {
  const MemberFolder folder{data_dir + "/member"};
  base::PosixFileSystem files;
  std::string number =
      absl::StrCat(base::Random(base::EntropySeed()).Between(100'000'000, 999'999'999));
  RETURN_IF_ERROR(files.MakeDirectory(folder.path));
  RETURN_IF_ERROR(files.MakeDirectory(folder.snapshots()));
  RETURN_IF_ERROR(files.SyncDirectory(folder.path));
  RETURN_IF_ERROR(files.SyncDirectory(data_dir));
  RETURN_IF_ERROR(KeepDatabase(folder, number));
  const std::string text = absl::StrCat(kPlaceholderHead, number, kPlaceholderText);
  RETURN_IF_ERROR(base::ReplaceFile(&files, folder.database(), text).status());
  return number;
}

absl::Status ClaimMemberFolder(const std::string& data_dir) {
  ASSIGN_OR_RETURN(MemberFolder folder, MemberFolder::Read(data_dir));
  base::PosixFileSystem files;
  const std::string mark = absl::StrCat(data_dir, "/", kMemberMark);
  if (folder.number.empty()) {
    // A crash must not leave the old mark beside the new number.
    if (!folder.mark.empty()) RETURN_IF_ERROR(files.Remove(mark));
    ASSIGN_OR_RETURN(folder.number, WritePlaceholder(data_dir));
  }
  if (folder.mark == folder.number) return absl::OkStatus();
  return base::ReplaceFile(&files, mark, folder.number).status();
}

absl::StatusOr<std::shared_ptr<void>> LockEtcdDatabase(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return Failed(path, errno);
  std::shared_ptr<void> lock(nullptr, [fd](void*) { close(fd); });
  if (flock(fd, LOCK_SH | LOCK_NB) == 0) return lock;
  if (errno != EWOULDBLOCK) return Failed(path, errno);
  return absl::FailedPreconditionError(path + " is locked: etcd is still running. Stop it first");
}

}  // namespace server
