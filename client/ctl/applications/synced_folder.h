// SPDX-License-Identifier: Apache-2.0
//
// synced_folder.h: a folder whose files all change at once.
//
// The folder NAME is a link into .NAME.datum beside it. There, each version is a link to a folder.
// A version is on the disk before NAME leads to it, so a crash leaves the old or the new one.
//
// inotify stays on the folder that a program has found behind the links, and Go's fsnotify gives up
// if that is renamed. So the folders stay and take turns, and each switch causes events in all.
//
// Threads: one.
// Errors:  the text names the path and the cause.

#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "client/ctl/files/folder.h"

namespace client {

class SyncedFolder {
 public:
  using Path = std::filesystem::path;

  // Refuses a path that has other files, or that another process keeps. An empty folder passes its
  // owner and permissions on. With `is_private`, only the owner can enter a new folder, and only
  // the owner and the group an earlier one.
  static absl::StatusOr<std::unique_ptr<SyncedFolder>> Open(const std::string& path,
                                                            bool is_private = false);
  ~SyncedFolder();
  SyncedFolder(const SyncedFolder&) = delete;
  SyncedFolder& operator=(const SyncedFolder&) = delete;

  const Path& versions() const { return versions_; }
  // The version to which the link leads. Empty if there is none.
  Path Current() const;
  // The last version that the program has loaded. Empty if there is none.
  Path Good() const;
  // True if the current version is that of a rollout, and there is a good one to return to.
  bool HasTrial() const;
  // True if the current version was written with exactly these files, and still has them. The
  // program has not loaded what somebody else has put there.
  bool Has(const Files& files) const { return Has(files, Current()); }
  static bool Has(const Files& files, const Path& version);
  // Stores the digest of a version's files, unless it has one. Versions from 0.3 have none.
  absl::Status NoteWritten(const Files& files, const Path& version) const;

  // Writes a new version over one that is neither the current nor the good one. So a reader of the
  // old files has time until the next change.
  absl::StatusOr<Path> Prepare(const Files& files, const std::string& revision,
                               bool is_trial) const;
  // If `files` lack a current file, this runs the check in a folder that no program can watch.
  // Prepare would end the watchers of that file, also if the change is then refused.
  absl::Status TryDeletes(const Files& files, const std::string& revision,
                          absl::FunctionRef<absl::Status(const Path& version)> check) const;
  // Copies the current files into the folders that are not in use, and returns those folders. So
  // they keep neither refused files nor deleted secrets.
  absl::StatusOr<std::vector<Path>> ResetSpares() const;
  // Undoes the edits in a version that was written with `files`, and is not the current one.
  static absl::Status Repair(const Files& files, const Path& version);
  absl::Status SwitchTo(const Path& version) const;
  // Gives the current files a new version name with this revision, without touching the files.
  absl::Status RenameCurrent(int64_t revision) const;
  absl::Status MarkGood(const Path& version) const;
  // True if the program may run with other files than the good ones, or not at all.
  bool OwesReload() const;
  absl::Status SetOwesReload(bool owes) const;
  // Remembers the last files that a reload has refused. MarkGood forgets them.
  absl::Status MarkRefused(const Files& files) const;
  bool WasRefused(const Files& files) const;

  static Path FolderOf(const Path& version);
  static std::string RevisionOf(const Path& version);

 private:
  SyncedFolder(Path link, Path versions, int lock);
  absl::Status ReplaceIfDeleted() const;
  absl::Status SetLink(const Path& link, const Path& target) const;
  absl::Status PointAt(const Path& version) const;
  Path VersionBehind(const Path& link) const;

  const Path link_;
  const Path versions_;
  const int lock_;
};

}  // namespace client
