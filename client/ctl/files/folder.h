// SPDX-License-Identifier: Apache-2.0
//
// folder.h: a folder whose files are keys. The name of a file is its path within the folder.
//
// Threads: one for each object.
// Errors:  the text names the file and the cause.

#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/ctl/files/patterns.h"

namespace client {

// Contents by name.
using Files = std::map<std::string, std::string>;

// The prefix of the keys of a folder. It is empty or ends with a slash, so that the folder of
// "/app" never touches "/apple".
std::string FolderPrefix(std::string prefix);

// Empty if ReadFolder could return a file of this name.
std::string_view WhyNoFileName(std::string_view name);

// Like WhyNoFileName, for one of the keys of `prefix`. `is_key` says whether a key exists.
std::string_view WhyNoFile(const std::string& key, const std::string& prefix,
                           absl::FunctionRef<bool(const std::string& key)> is_key);

struct Folder {
  Files files;
  // The two sets are separate, so that a "!" in a .datumignore cannot override a flag.
  Patterns excluded_by_flags;
  Patterns excluded_by_files;

  // Also for a name that has no file.
  bool Excludes(const std::string& name, bool is_folder = false) const {
    return excluded_by_flags.Match(name, is_folder) || excluded_by_files.Match(name, is_folder);
  }
  bool ExcludesAllOf(const std::string& name) const {
    return excluded_by_flags.MatchAllOf(name) || excluded_by_files.MatchAllOf(name);
  }
};

// Reads up to a million files and 1 GiB, but not what `excluded` or a file .datumignore names.
// Follows only links within the folder: others could put a private file of this machine into the
// store.
absl::StatusOr<Folder> ReadFolder(const std::string& path,
                                  const std::vector<std::string>& excluded);

// True if a regular file is there, with exactly this content.
bool FileHas(const std::string& path, std::string_view content);

// Writes files below one folder. It follows no link below it, so it never writes elsewhere.
class FolderWriter {
 public:
  // Creates the folder if it does not exist.
  static absl::StatusOr<std::unique_ptr<FolderWriter>> Open(const std::string& path);
  ~FolderWriter();
  FolderWriter(const FolderWriter&) = delete;
  FolderWriter& operator=(const FolderWriter&) = delete;

  // A program that reads the file meanwhile sees the old or the new one. It keeps its owner, group
  // and permissions. A warning says if this user may not set them.
  absl::Status Write(const std::string& name, std::string_view content) const;

 private:
  explicit FolderWriter(int root) : root_(root) {}

  const int root_;
};

}  // namespace client
