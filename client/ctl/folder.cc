// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/folder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "client/ctl/progress.h"

namespace client {
namespace {

namespace fs = std::filesystem;

constexpr size_t kFilesMax = 1'000'000;
constexpr uintmax_t kBytesMax = uintmax_t{1} << 30;
// Leaves room for the path of the folder within PATH_MAX.
constexpr size_t kNameBytesMax = 3072;

// A hook in there would be run by git.
bool IsOfGit(absl::string_view part) { return absl::EqualsIgnoreCase(part, ".git"); }

absl::Status Failed(const fs::path& path, const std::string& cause) {
  return absl::InvalidArgumentError(absl::StrCat(path.string(), ": ", cause));
}

absl::Status LastError() { return absl::UnknownError(std::generic_category().message(errno)); }

class FolderReader {
 public:
  explicit FolderReader(fs::path real_root) : real_root_(std::move(real_root)) {}

  // `prefix` is the beginning of the names of its files.
  absl::Status Read(const fs::path& folder, const std::string& prefix) {
    std::error_code error;
    // Kubernetes mounts files as links into a folder with such a name.
    const bool is_mounted = fs::is_symlink(folder / "..data", error);
    for (fs::directory_iterator entry(folder, error); !error && entry != fs::directory_iterator();
         entry.increment(error)) {
      const std::string part = entry->path().filename().string();
      if (IsOfGit(part) || (is_mounted && part.starts_with(".."))) continue;
      const bool is_link = entry->is_symlink(error);
      if (is_link) RETURN_IF_ERROR(CheckLink(entry->path()));
      RETURN_IF_ERROR(!is_link && entry->is_directory(error)
                          ? Read(entry->path(), prefix + part + "/")
                          : ReadFile(*entry, prefix + part));
    }
    return error ? Failed(folder, error.message()) : absl::OkStatus();
  }

  Files TakeFiles() { return std::move(files_); }

 private:
  absl::Status CheckLink(const fs::path& link) const {
    std::error_code error;
    const fs::path target = fs::canonical(link, error);
    if (error) return Failed(link, "the link leads nowhere: " + error.message());
    const fs::path inner = target.lexically_relative(real_root_);
    const auto is_outside = [](const fs::path& part) {
      return part == ".." || IsOfGit(part.string());
    };
    if (std::any_of(inner.begin(), inner.end(), is_outside)) {
      return Failed(link, "the link leads out of the folder");
    }
    return fs::is_directory(target, error) ? Failed(link, "links to folders are not followed")
                                           : absl::OkStatus();
  }

  absl::Status ReadFile(const fs::directory_entry& entry, const std::string& name) {
    std::error_code error;
    if (!entry.is_regular_file(error)) return Failed(entry, "it is no regular file");
    if (const std::string_view why = WhyNoFileName(name); !why.empty()) {
      return Failed(entry, std::string(why));
    }
    const uintmax_t size = entry.file_size(error);
    if (error) return Failed(entry, error.message());
    if (files_.size() == kFilesMax || size > kBytesMax - bytes_) {
      return Failed(entry, "the folder has more than a million files or 1 GiB");
    }
    bytes_ += size;
    std::ifstream file(entry.path(), std::ios::binary);
    if (!file) return Failed(entry, std::string(LastError().message()));
    // One byte more shows whether the file has grown.
    std::string content(size + 1, '\0');
    file.read(content.data(), std::ssize(content));
    if (static_cast<uintmax_t>(file.gcount()) != size) {
      return Failed(entry, "it has changed while it was read");
    }
    content.pop_back();
    files_[name] = std::move(content);
    progress_.Add(1);
    return absl::OkStatus();
  }

  const fs::path real_root_;
  Files files_;
  uintmax_t bytes_ = 0;
  LateProgress progress_{"Read", 0, "files"};
};

absl::Status WriteAll(int file, std::string_view content) {
  while (!content.empty()) {
    const ssize_t written = write(file, content.data(), content.size());
    if (written < 0) return LastError();
    content.remove_prefix(static_cast<size_t>(written));
  }
  return absl::OkStatus();
}

absl::Status Replace(int folder, const std::string& name, std::string_view content) {
  struct stat old = {};
  const bool replaces_file =
      fstatat(folder, name.c_str(), &old, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(old.st_mode);
  const std::string temporary = absl::StrCat(".datumctl-", getpid(), ".tmp");
  const int file = openat(folder, temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                          replaces_file ? 0600 : 0666);
  if (file < 0) return LastError();
  absl::Status status = WriteAll(file, content);
  if (replaces_file && fchmod(file, old.st_mode & 0777) != 0) status.Update(LastError());
  if (close(file) != 0) status.Update(LastError());
  if (status.ok() && renameat(folder, temporary.c_str(), folder, name.c_str()) != 0) {
    status = LastError();
  }
  if (!status.ok()) unlinkat(folder, temporary.c_str(), 0);
  return status;
}

}  // namespace

std::string FolderPrefix(std::string prefix) {
  if (!prefix.empty() && !prefix.ends_with('/')) prefix += '/';
  return prefix;
}

std::string_view WhyNoFileName(std::string_view name) {
  if (name.find('\0') != std::string_view::npos) return "its name has a zero byte";
  if (name.size() > kNameBytesMax) return "its name has more than 3072 bytes";
  for (const absl::string_view part :
       absl::StrSplit(absl::string_view(name.data(), name.size()), '/')) {
    if (part.empty()) return "a part of its name is empty";
    if (part == "." || part == "..") return "a part of its name is . or ..";
    if (IsOfGit(part)) return "a part of its name is .git";
    if (part.size() > NAME_MAX) return "a part of its name has more than 255 bytes";
  }
  return "";
}

std::string_view WhyNoFile(const std::string& key, const std::string& prefix,
                           absl::FunctionRef<bool(const std::string& key)> is_key) {
  const std::string_view why = WhyNoFileName(std::string_view(key).substr(prefix.size()));
  for (size_t end = prefix.size(); why.empty() && (end = key.find('/', end + 1)) != key.npos;) {
    if (is_key(key.substr(0, end))) return "another key is a file where it needs a folder";
  }
  return why;
}

absl::StatusOr<Files> ReadFolder(const std::string& path) {
  std::error_code error;
  fs::path real_root = fs::canonical(path, error);
  if (error) return Failed(path, error.message());
  FolderReader reader(std::move(real_root));
  RETURN_IF_ERROR(reader.Read(path, ""));
  return reader.TakeFiles();
}

absl::StatusOr<std::unique_ptr<FolderWriter>> FolderWriter::Open(const std::string& path) {
  std::error_code error;
  fs::create_directories(path, error);
  const int root = open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (root < 0) return Failed(path, error ? error.message() : std::string(LastError().message()));
  return std::unique_ptr<FolderWriter>(new FolderWriter(root));
}

FolderWriter::~FolderWriter() { close(root_); }

absl::Status FolderWriter::Write(const std::string& name, std::string_view content) const {
  if (const std::string_view why = WhyNoFileName(name); !why.empty()) {
    return absl::InvalidArgumentError(std::string(why));
  }
  const std::vector<std::string> parts = absl::StrSplit(name, '/');
  int folder = root_;
  const absl::Cleanup close_folder = [&] {
    if (folder != root_) close(folder);
  };
  for (size_t i = 0; i + 1 < parts.size(); ++i) {
    if (mkdirat(folder, parts[i].c_str(), 0777) != 0 && errno != EEXIST) return LastError();
    const int inner =
        openat(folder, parts[i].c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (inner < 0 && errno == ENOTDIR) {
      return absl::InvalidArgumentError(
          absl::StrCat(parts[i], " is a file or a link, not a folder"));
    }
    if (inner < 0) return LastError();
    if (folder != root_) close(folder);
    folder = inner;
  }
  return Replace(folder, parts.back(), content);
}

}  // namespace client
