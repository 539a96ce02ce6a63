// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/connection/saved_logins.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/file.h"
#include "base/sha256.h"
#include "base/text_file.h"
#include "nlohmann/json.hpp"

namespace client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SavedLogin, endpoints, token, refresh_token, renew_at,
                                   expires_at)

namespace {

constexpr size_t kLoginFileBytesMax = 512 << 10;

// Empty if there is no home.
std::string LoginsFolder() {
  const char* const config = getenv("XDG_CONFIG_HOME");
  if (config != nullptr && *config == '/') return absl::StrCat(config, "/datumctl/logins");
  const char* const home = getenv("HOME");
  return home == nullptr || *home == '\0' ? "" : absl::StrCat(home, "/.config/datumctl/logins");
}

std::string FileOfLogin(const SavedLogin& login) {
  base::Sha256 hash;
  hash.Add(absl::StrJoin(login.endpoints, ","));
  return absl::StrCat(LoginsFolder(), "/", absl::BytesToHexString(hash.Finish().substr(0, 16)),
                      ".json");
}

std::optional<SavedLogin> ReadLogin(const std::string& path) {
  try {
    const std::string text = base::ReadSmallFile(path, kLoginFileBytesMax).value_or("");
    return nlohmann::json::parse(text).get<SavedLogin>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace

std::set<std::string> ScopeOfLogin(const Options& options) {
  std::set<std::string> scope;
  for (const std::string& endpoint : options.endpoints) {
    const char* const scheme = options.tls.given() ? "https://" : "http://";
    scope.insert(absl::StrCat(absl::StrContains(endpoint, "://") ? "" : scheme,
                              absl::CHexEscape(endpoint),
                              options.tls.skip_verify ? " unverified" : ""));
  }
  return scope;
}

std::vector<SavedLogin> LoginsAt(const std::set<std::string>& endpoints) {
  const std::string folder = LoginsFolder();
  const auto names = base::PosixFileSystem().List(folder);
  if (!names.ok()) return {};
  std::vector<SavedLogin> logins;
  for (const std::string& name : *names) {
    const std::string path = absl::StrCat(folder, "/", name);
    const std::optional<SavedLogin> login = ReadLogin(path);
    // A copy, or the rest of an interrupted save, would outlast a logout.
    if (!login || FileOfLogin(*login) != path) continue;
    if (std::ranges::find_first_of(endpoints, login->endpoints) != endpoints.end())
      logins.push_back(*login);
  }
  return logins;
}

std::optional<SavedLogin> FindLogin(const std::set<std::string>& endpoints) {
  for (const SavedLogin& login : LoginsAt(endpoints)) {
    if (std::ranges::includes(login.endpoints, endpoints)) return login;
  }
  return std::nullopt;
}

absl::Status WithLoginsLocked(absl::FunctionRef<absl::Status()> change) {
  const std::string folder = LoginsFolder();
  if (folder.empty()) return absl::FailedPreconditionError("a login needs HOME or XDG_CONFIG_HOME");
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return absl::ErrnoToStatus(error.value(), folder);
  const int locked = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (locked < 0) return absl::ErrnoToStatus(errno, folder);
  const absl::Cleanup unlock = [locked] { close(locked); };
  if (fchmod(locked, 0700) != 0 || flock(locked, LOCK_EX) != 0)
    return absl::ErrnoToStatus(errno, folder);
  return change();
}

absl::Status SaveLogin(const SavedLogin& login) {
  // It makes files that only their owner can read.
  base::PosixFileSystem files;
  return base::ReplaceFile(&files, FileOfLogin(login), nlohmann::json(login).dump()).status();
}

absl::Status RemoveLogin(const SavedLogin& login) {
  return base::PosixFileSystem().Remove(FileOfLogin(login));
}

}  // namespace client
