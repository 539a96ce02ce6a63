// SPDX-License-Identifier: Apache-2.0

#include "base/file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/direct_writer.h"
#include "base/status.h"

namespace base {
namespace {

absl::Status ErrnoStatus(const char* operation, const std::string& path) {
  return absl::ErrnoToStatus(errno, absl::StrCat(operation, " ", path));
}

class PosixFile final : public File {
 public:
  PosixFile(int descriptor, std::string path) : descriptor_(descriptor), path_(std::move(path)) {}
  // The close of a deleted file frees its blocks. On a disk that is told so (discard), all syncs
  // wait for that. So a large file shrinks in steps first.
  ~PosixFile() override {
    constexpr off_t kStepBytes = 4 << 20;
    struct stat file = {};
    if (fstat(descriptor_, &file) == 0 && file.st_nlink == 0) {
      for (off_t size = file.st_size - kStepBytes; size > 0 && ftruncate(descriptor_, size) == 0;)
        size -= kStepBytes;
    }
    close(descriptor_);
  }

  absl::Status WriteAt(uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t written =
          pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (written < 0) {
        if (errno == EINTR) continue;
        return ErrnoStatus("write", path_);
      }
      bytes.remove_prefix(static_cast<size_t>(written));
      offset += static_cast<uint64_t>(written);
    }
    return absl::OkStatus();
  }

  // The partial blocks at both ends come last, so that no dirty page lies beside a direct write.
  absl::Status WritePastCache(uint64_t offset, std::string_view bytes) override {
    constexpr size_t kBlock = DirectWriter::kBlockBytes;
    const size_t head = std::min<size_t>(-offset % kBlock, bytes.size());
    const size_t end = head + (bytes.size() - head) / kBlock * kBlock;
    if (!direct_.Write(offset + head, bytes.substr(head, end - head)))
      return WriteAt(offset, bytes);
    RETURN_IF_ERROR(WriteAt(offset, bytes.substr(0, head)));
    return WriteAt(offset + end, bytes.substr(end));
  }

  absl::Status Sync() override {
    return fdatasync(descriptor_) == 0 ? absl::OkStatus() : ErrnoStatus("fdatasync", path_);
  }

  void StartSync(uint64_t offset, uint64_t bytes) override {
    // Without a flag that waits, this leaves a write error for Sync to report.
    sync_file_range(descriptor_, static_cast<off_t>(offset), static_cast<off_t>(bytes),
                    SYNC_FILE_RANGE_WRITE);
  }

  void Reserve(uint64_t bytes) override {
    struct statvfs disk = {};
    if (fstatvfs(descriptor_, &disk) != 0) return;
    bytes = std::min<uint64_t>(bytes, disk.f_bavail * disk.f_frsize / 2);
    // An error leaves a file that works until the disk is full.
    fallocate(descriptor_, FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(bytes));
  }

  absl::StatusOr<std::string> ReadAt(uint64_t offset, size_t length) const override {
    std::string bytes(length, '\0');
    size_t filled = 0;
    while (filled < length) {
      const ssize_t got = pread(descriptor_, bytes.data() + filled, length - filled,
                                static_cast<off_t>(offset + filled));
      if (got < 0) {
        if (errno == EINTR) continue;
        return ErrnoStatus("read", path_);
      }
      if (got == 0) break;
      filled += static_cast<size_t>(got);
    }
    bytes.resize(filled);
    return bytes;
  }

  absl::StatusOr<uint64_t> Size() const override {
    struct stat status;
    if (fstat(descriptor_, &status) != 0) return ErrnoStatus("stat", path_);
    return static_cast<uint64_t>(status.st_size);
  }

 private:
  const int descriptor_;
  const std::string path_;
  // By now, path_ could name another file.
  DirectWriter direct_{absl::StrCat("/proc/self/fd/", descriptor_)};
};

}  // namespace

absl::StatusOr<std::unique_ptr<File>> PosixFileSystem::Open(const std::string& path, bool create) {
  const int descriptor = open(path.c_str(), O_RDWR | O_CLOEXEC | (create ? O_CREAT : 0), 0600);
  if (descriptor < 0) return ErrnoStatus("open", path);
  return std::make_unique<PosixFile>(descriptor, path);
}

absl::Status PosixFileSystem::Rename(const std::string& from, const std::string& to) {
  return rename(from.c_str(), to.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus("rename", from);
}

absl::Status PosixFileSystem::Remove(const std::string& path) {
  return unlink(path.c_str()) == 0 ? absl::OkStatus() : ErrnoStatus("remove", path);
}

absl::StatusOr<std::vector<std::string>> PosixFileSystem::List(const std::string& directory) {
  std::error_code error;
  std::vector<std::string> names;
  std::filesystem::directory_iterator entries(directory, error);
  for (; !error && entries != std::filesystem::directory_iterator(); entries.increment(error)) {
    names.push_back(entries->path().filename().string());
  }
  if (error) {
    return absl::ErrnoToStatus(error.value(), absl::StrCat("list ", directory));
  }
  std::sort(names.begin(), names.end());
  return names;
}

absl::Status PosixFileSystem::MakeDirectory(const std::string& path) {
  if (mkdir(path.c_str(), 0700) == 0) return absl::OkStatus();
  struct stat status;
  if (errno == EEXIST && stat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode)) {
    return absl::OkStatus();
  }
  if (errno == EEXIST) errno = ENOTDIR;
  return ErrnoStatus("make directory", path);
}

absl::Status PosixFileSystem::SyncDirectory(const std::string& directory) {
  const int descriptor = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  // The right to write into a directory does not include the right to open it.
  if (descriptor < 0 && errno == EACCES) {
    sync();
    return absl::OkStatus();
  }
  if (descriptor < 0) return ErrnoStatus("open directory", directory);
  const bool synced = fsync(descriptor) == 0;
  absl::Status status = synced ? absl::OkStatus() : ErrnoStatus("fsync directory", directory);
  close(descriptor);
  return status;
}

absl::StatusOr<std::unique_ptr<File>> ReplaceFile(FileSystem* files, const std::string& path,
                                                  std::string_view bytes) {
  const std::string draft = path + ".new";
  // A crash may have left an old draft, which may be longer than the new one.
  if (const absl::Status removed = files->Remove(draft);
      !removed.ok() && !absl::IsNotFound(removed)) {
    return removed;
  }
  ASSIGN_OR_RETURN(auto file, files->Open(draft, /*create=*/true));
  RETURN_IF_ERROR(file->WriteAt(0, bytes));
  RETURN_IF_ERROR(file->Sync());
  RETURN_IF_ERROR(files->Rename(draft, path));
  const size_t slash = path.rfind('/');
  RETURN_IF_ERROR(files->SyncDirectory(slash == std::string::npos ? "." : path.substr(0, slash)));
  return file;
}

}  // namespace base
