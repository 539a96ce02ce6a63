// SPDX-License-Identifier: Apache-2.0

#include "server/backups/plain_backup.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/age/stream.h"
#include "server/backups/file_stream.h"

namespace server {
namespace {

bool IsEncryptedFile(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return false;
  std::string start(32, '\0');
  std::ifstream(path).read(start.data(), start.size());
  return age::IsEncrypted(start);
}

std::string NearestDirectory(const std::string& destination) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(destination, error);
  while (path.has_relative_path() && !is_directory(path, error)) path = path.parent_path();
  return path;
}

}  // namespace

std::string TemporaryDirectory() {
  const char* chosen = std::getenv("TMPDIR");
  if (chosen != nullptr && *chosen != '\0') return chosen;
  // /tmp is often in memory.
  return access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
}

absl::StatusOr<std::shared_ptr<const std::string>> MakeScratchDirectory() {
  std::string path = TemporaryDirectory() + "/datum-XXXXXX";
  // A container may have no other place to write to.
  if (access(TemporaryDirectory().c_str(), W_OK) != 0) path = "/dev/shm/datum-XXXXXX";
  if (mkdtemp(path.data()) == nullptr)
    return absl::ErrnoToStatus(errno, "create a directory in $TMPDIR, " + TemporaryDirectory());
  return std::shared_ptr<const std::string>(new std::string(path), [](const std::string* made) {
    std::error_code ignored;
    std::filesystem::remove_all(*made, ignored);
    delete made;
  });
}

absl::Status WithPlainBackup(const std::string& path, const std::vector<age::Identity>& identities,
                             const std::string& destination,
                             absl::FunctionRef<absl::Status(const std::string& plain)> read) {
  if (!IsEncryptedFile(path)) return read(path);
  if (identities.empty()) {
    return absl::UnauthenticatedError(path + " is encrypted; name its key with --identity-file");
  }
  const std::string directory = NearestDirectory(destination);
  const std::string described = "a temporary file in " + directory;
  std::string name = directory + "/decrypted-XXXXXX";
  const int copy = mkostemp(name.data(), O_CLOEXEC);
  if (copy < 0) return absl::ErrnoToStatus(errno, "create " + described);
  const absl::Cleanup close_copy = [copy] { close(copy); };
  if (unlink(name.c_str()) != 0) return absl::ErrnoToStatus(errno, "remove " + name);

  const auto filter = age::Decrypt(identities, DescriptorSink(copy, described));
  absl::Status status =
      StreamFile(path, [&](std::string_view bytes) { return filter->Add(bytes); });
  if (status.ok()) status = filter->Finish();
  if (!status.ok()) {
    return {status.code(), absl::StrCat(path, " cannot be decrypted: ", status.message())};
  }
  const std::string plain = absl::StrCat("/proc/self/fd/", copy);
  status = read(plain);
  return {status.code(), absl::StrReplaceAll(status.message(), {{plain, path}})};
}

}  // namespace server
