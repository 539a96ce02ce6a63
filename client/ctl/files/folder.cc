// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/folder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/progress.h"

namespace client {
namespace {

namespace fs = std::filesystem;

constexpr size_t kFilesMax = 1'000'000;
constexpr uintmax_t kBytesMax = uintmax_t{1} << 30;
// Leaves room for the path of the folder within PATH_MAX.
constexpr size_t kNameBytesMax = 3072;

constexpr char kIgnoreFile[] = ".datumignore";
// Kubernetes mounts files as links through this link, which it switches for each update.
constexpr char kMountedData[] = "..data";

// No file may be written into .git, because git would run a hook there.
bool IsOfGit(absl::string_view part) { return absl::EqualsIgnoreCase(part, ".git"); }

absl::Status Failed(const fs::path& path, const std::string& cause) {
  return absl::InvalidArgumentError(absl::StrCat(path.string(), ": ", cause));
}

absl::Status LastError() { return absl::UnknownError(std::generic_category().message(errno)); }

class FolderReader {
 public:
  FolderReader(fs::path real_root, const std::vector<std::string>& excluded)
      : real_root_(std::move(real_root)), folder_{.excluded_by_flags = Patterns(excluded)} {}

  // `prefix` is the beginning of the names of its files.
  absl::Status Read(const fs::path& folder, const std::string& prefix) {
    std::error_code error;
    const fs::path real = fs::canonical(folder, error);
    if (!open_.insert(real).second) return Failed(folder, "the link leads to a folder above it");
    RETURN_IF_ERROR(ReadPatterns(folder / kIgnoreFile, prefix));
    const fs::path mounted = fs::read_symlink(folder / kMountedData, error);
    if (!mounted.empty()) RETURN_IF_ERROR(ReadMounted(folder, mounted, prefix));
    for (fs::directory_iterator entry(folder, error); !error && entry != fs::directory_iterator();
         entry.increment(error)) {
      if (mounted.empty() || !IsOfMount(*entry)) RETURN_IF_ERROR(ReadEntry(*entry, prefix));
    }
    open_.erase(real);
    return error ? Failed(folder, error.message()) : absl::OkStatus();
  }

  Folder Take() { return std::move(folder_); }

 private:
  static bool IsOfMount(const fs::path& path) {
    std::error_code error;
    return path.filename().string().starts_with("..") ||
           fs::read_symlink(path, error) == kMountedData / path.filename();
  }

  // Reads one version of a Kubernetes volume directly. During an update, the links beside ..data
  // may lead to two different versions.
  absl::Status ReadMounted(const fs::path& folder, const fs::path& version,
                           const std::string& prefix) {
    RETURN_IF_ERROR(CheckLink(folder / kMountedData));
    absl::Status read = Read(folder / version, prefix);
    std::error_code error;
    if (fs::read_symlink(folder / kMountedData, error) == version) return read;
    return Failed(folder, "it has changed while it was read");
  }

  absl::Status ReadPatterns(const fs::path& path, const std::string& prefix) {
    std::error_code error;
    if (!fs::exists(fs::symlink_status(path, error))) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string content, ReadFile(fs::directory_entry(path, error)));
    const absl::Status added = folder_.excluded_by_files.AddFile(prefix, content);
    return added.ok() ? added : Failed(path, std::string(added.message()));
  }

  absl::Status ReadEntry(const fs::directory_entry& entry, const std::string& prefix) {
    std::error_code error;
    const std::string part = entry.path().filename().string();
    const std::string name = prefix + part;
    const bool is_folder = entry.is_directory(error);
    if (IsOfGit(part) || folder_.Excludes(name, is_folder)) return absl::OkStatus();
    if (entry.is_symlink(error)) RETURN_IF_ERROR(CheckLink(entry));
    // Links can show a few folders very many times.
    if (is_folder && ++folders_ > kFilesMax) {
      return Failed(entry, "the folder has more than a million folders");
    }
    if (is_folder) return Read(entry, name + "/");
    if (const std::string_view why = WhyNoFileName(name); !why.empty()) {
      return Failed(entry, std::string(why));
    }
    ASSIGN_OR_RETURN(folder_.files[name], ReadFile(entry));
    progress_.Add(1);
    return absl::OkStatus();
  }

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
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> ReadFile(const fs::directory_entry& entry) {
    std::error_code error;
    if (!entry.is_regular_file(error)) return Failed(entry, "it is no regular file");
    const uintmax_t size = entry.file_size(error);
    if (error) return Failed(entry, error.message());
    if (folder_.files.size() == kFilesMax || size > kBytesMax - bytes_) {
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
    return content;
  }

  const fs::path real_root_;
  Folder folder_;
  // The real paths of the folders that are being read.
  std::set<fs::path> open_;
  size_t folders_ = 0;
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

// Whoever could read the old file must be able to read the new one.
absl::Status KeepAccess(int folder, const std::string& name, const struct stat& old, int file) {
  const bool keeps_group = fchown(file, static_cast<uid_t>(-1), old.st_gid) == 0;
  if (fchmod(file, old.st_mode & 0777) != 0) return LastError();
  constexpr char kAcl[] = "system.posix_acl_access";
  std::string acl(XATTR_SIZE_MAX, '\0');
  const std::string path = absl::StrCat("/proc/self/fd/", folder, "/", name);
  const ssize_t bytes = lgetxattr(path.c_str(), kAcl, acl.data(), acl.size());
  if (bytes > 0 && fsetxattr(file, kAcl, acl.data(), static_cast<size_t>(bytes), 0) != 0) {
    return LastError();
  }
  if (fchown(file, old.st_uid, static_cast<gid_t>(-1)) != 0 || !keeps_group) {
    std::cerr << "Warning: " << base::Printable(name) << " no longer belongs to " << old.st_uid
              << ":" << old.st_gid << ", because only root may give a file away\n";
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
  if (replaces_file) status.Update(KeepAccess(folder, name, old, file));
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
  if (name.contains('\0')) return "its name has a zero byte";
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

absl::StatusOr<Folder> ReadFolder(const std::string& path,
                                  const std::vector<std::string>& excluded) {
  if (path.empty()) return absl::InvalidArgumentError("the name of the folder is empty");
  std::error_code error;
  fs::path real_root = fs::canonical(path, error);
  if (error) return Failed(path, error.message());
  // The root of a volume has lost+found, which only root may read.
  std::vector<std::string> patterns = {kIgnoreFile, "lost+found/"};
  patterns.insert(patterns.end(), excluded.begin(), excluded.end());
  FolderReader reader(std::move(real_root), patterns);
  RETURN_IF_ERROR(reader.Read(path, ""));
  return reader.Take();
}

bool FileHas(const std::string& path, std::string_view content) {
  std::error_code error;
  if (fs::file_size(path, error) != content.size()) return false;
  std::string found(content.size(), '\0');
  return std::ifstream(path, std::ios::binary).read(found.data(), std::ssize(found)) &&
         found == content;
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
