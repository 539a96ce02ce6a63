// SPDX-License-Identifier: Apache-2.0
//
// member_folder.h: the folder `member` in a data directory, where etcd keeps all its data.
//
// Operators remove this folder to wipe a member, and replace it to restore a backup. So each data
// directory has one, with a placeholder in place of etcd's database. No etcd starts on that.
//
//   <dir>/member/snap/db       the placeholder: a text with a random number
//   <dir>/member/snap/db.etcd  etcd's database, if there was one
//   <dir>/member-mark          that number. It shows that the directory has had the placeholder
//   <dir>/member/restored      a data directory that `datumctl` has restored, until the next start
//   <dir>/member/restoring     the same, while it is incomplete
//
// Threads: one at a time for a directory. The caller must hold its lock to change it.
// Errors:  those of the disk.

#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace server {

inline constexpr char kMemberMark[] = "member-mark";
// See server/start/takeover/takeover.h.
inline constexpr char kVoteFile[] = "takeover";

struct MemberFolder {
  enum class Kind { kNone, kOfEtcd, kPlaceholder, kRestored };

  // Fails if a file may be there but cannot be read, so that no directory looks wiped by mistake.
  static absl::StatusOr<MemberFolder> Read(const std::string& data_dir);

  std::string snapshots() const { return path + "/snap"; }
  std::string log() const { return path + "/wal"; }
  std::string database() const { return path + "/snap/db"; }
  std::string kept_database() const { return path + "/snap/db.etcd"; }
  std::string restored() const { return path + "/restored"; }
  std::string restoring() const { return path + "/restoring"; }

  std::string path;
  Kind kind = Kind::kNone;
  // The numbers in the placeholder and in the mark. Empty for a missing file.
  std::string number;
  std::string mark;
};

// Writes the placeholder and the mark, where they are missing. etcd's database is kept. At no
// moment is `db` missing, because etcd would then start.
absl::Status ClaimMemberFolder(const std::string& data_dir);

bool IsPlaceholder(const std::string& path);

// Writes a placeholder with a new number, and no mark. Returns that number.
absl::StatusOr<std::string> WritePlaceholder(const std::string& data_dir);

// Keeps etcd from opening a database, until the last copy of the result is destroyed.
// Errors: also FailedPrecondition if etcd has it open.
absl::StatusOr<std::shared_ptr<void>> LockEtcdDatabase(const std::string& path);

}  // namespace server
