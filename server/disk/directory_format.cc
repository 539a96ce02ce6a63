// SPDX-License-Identifier: Apache-2.0

#include "server/disk/directory_format.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <system_error>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/file.h"
#include "base/status.h"

namespace server {
namespace {

constexpr char kFormatPrefix[] = "format-";
constexpr char kLockNote[] =
    "This is no stale lock. It is a directory so that Datum 0.1 cannot start here.\n"
    "Datum 0.1 would damage this data, which has a newer format.\n";

bool IsDirectory(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_directory(path, error);
}

// By path.
std::map<std::string, base::Format> FormatFiles(const std::string& directory) {
  std::map<std::string, base::Format> found;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    const std::string name = entry.path().filename().string();
    absl::string_view number = name;
    base::Format format = 0;
    if (absl::ConsumePrefix(&number, kFormatPrefix) && absl::SimpleAtoi(number, &format)) {
      found[entry.path().string()] = format;
    }
  }
  return found;
}

// The file is moved, not made again, so that it stays locked.
absl::Status MakeLockADirectory(base::FileSystem* files, const std::string& directory) {
  const std::string lock = directory + "/lock";
  if (IsDirectory(lock)) return absl::OkStatus();
  const std::string next = lock + ".new";
  RETURN_IF_ERROR(files->MakeDirectory(next));
  RETURN_IF_ERROR(base::ReplaceFile(files, next + "/README", kLockNote).status());
  RETURN_IF_ERROR(files->Rename(lock, next + "/lock"));
  RETURN_IF_ERROR(files->Rename(next, lock));
  return files->SyncDirectory(directory);
}

}  // namespace

base::Format StatedFormat(const std::string& directory) {
  base::Format highest = base::kUnstatedFormat;
  for (const auto& [path, format] : FormatFiles(directory)) highest = std::max(highest, format);
  return highest;
}

std::string LockPathIn(const std::string& directory) {
  const std::string lock = directory + "/lock";
  return IsDirectory(lock) ? lock + "/lock" : lock;
}

absl::Status StateFormat(const std::string& directory, base::Format format) {
  base::PosixFileSystem files;
  RETURN_IF_ERROR(files.Open(absl::StrCat(directory, "/", kFormatPrefix, format), true).status());
  RETURN_IF_ERROR(files.SyncDirectory(directory));
  if (format > base::kUnstatedFormat) RETURN_IF_ERROR(MakeLockADirectory(&files, directory));
  for (const auto& [path, stated] : FormatFiles(directory)) {
    if (stated < format) RETURN_IF_ERROR(files.Remove(path));
  }
  return absl::OkStatus();
}

std::vector<std::string> FormatFilesIn(const std::string& directory) {
  std::vector<std::string> paths;
  for (const auto& [path, format] : FormatFiles(directory)) paths.push_back(path);
  return paths;
}

}  // namespace server
