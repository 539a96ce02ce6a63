// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/git_ignored.h"

#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <utility>

#include "absl/strings/str_split.h"
#include "client/ctl/files/child.h"
#include "client/ctl/files/patterns.h"

namespace client {
namespace {

namespace fs = std::filesystem;

// In a container, git is often missing, or refuses the working copy of another user. `inner` is the
// path of the folder in the working copy, with a slash at both ends.
std::vector<std::string> IgnoredByPatterns(const std::string& top, const std::string& inner,
                                           std::vector<std::string> names) {
  std::set<std::string> folders;
  for (const std::string& name : names) {
    const std::string path = inner + name;
    for (size_t end = 0; end != std::string::npos; end = path.find('/', end + 1)) {
      folders.insert(path.substr(0, end + 1));
    }
  }
  Patterns patterns;
  for (const std::string& folder : folders) {
    std::ostringstream content;
    content << std::ifstream(top + folder + ".gitignore").rdbuf();
    patterns.AddFile(folder, content.str()).IgnoreError();
  }
  if (patterns.Match(inner.substr(0, inner.size() - 1), /*is_folder=*/true)) return {};
  std::erase_if(names, [&](const std::string& name) { return !patterns.Match(inner + name); });
  return names;
}

}  // namespace

std::vector<std::string> IgnoredByGit(const std::string& folder, std::vector<std::string> names) {
  std::error_code error;
  const std::string real = fs::canonical(folder, error);
  std::string top = real;
  while (!top.empty() && !fs::exists(top + "/.git", error)) top.erase(top.rfind('/'));
  if (names.empty() || top.empty()) return {};
  // The repository's own settings must not start a program.
  const absl::StatusOr<std::string> listed =
      RunChild({.words = {"git", "-C", folder, "-c", "core.fsmonitor=false", "ls-files", "-z",
                          "--others", "--ignored", "--exclude-standard", "--directory"},
                .timeout = absl::Seconds(30),
                .output_bytes_max = 256 << 20});
  if (!listed.ok()) return IgnoredByPatterns(top, real.substr(top.size()) + "/", std::move(names));
  // Warnings of git end with a newline.
  const std::set<std::string> ignored =
      absl::StrSplit(*listed, absl::ByAnyChar(absl::string_view("\0\n", 2)));
  std::erase_if(names, [&](const std::string& name) {
    for (size_t end = name.find('/'); end != std::string::npos; end = name.find('/', end + 1)) {
      if (ignored.contains(name.substr(0, end + 1))) return false;
    }
    return !ignored.contains(name);
  });
  return names;
}

}  // namespace client
