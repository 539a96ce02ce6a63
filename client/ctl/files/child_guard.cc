// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/child_guard.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "absl/strings/str_cat.h"

namespace client {
namespace {

// In a container, nobody may reap the child. So a zombie has ended too.
constexpr char kGuardScript[] = R"sh(
read child || exit
read end
seconds=$0
while read -r state <"/proc/$child/stat" && [ "$state" = "${state#*") Z "}" ]; do
  [ $((seconds -= 1)) -ge 0 ] || { kill -9 "-$child"; exit; }
  sleep 1
done)sh";

}  // namespace

ChildGuard::ChildGuard(const std::string& folder, absl::Duration timeout) {
  const int file = open(folder.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  // This kind of lock is independent of flock().
  struct flock lock = {.l_type = F_RDLCK};
  if (fcntl(file, F_OFD_SETLK, &lock) == 0 && pipe2(pipe_.data(), O_CLOEXEC) == 0) {
    const auto seconds = absl::ToInt64Seconds(absl::Ceil(timeout, absl::Seconds(1)));
    Child shell = {.words = {"/bin/sh", "-c", kGuardScript, absl::StrCat(seconds)}};
    shell_ = Spawn(&shell, /*output=*/file, /*input=*/pipe_[0]).value_or(0);
  }
  close(file);
}

ChildGuard::~ChildGuard() {
  if (shell_ != 0 && kill(shell_, SIGKILL) == 0) waitpid(shell_, nullptr, 0);
  for (const int end : pipe_) {
    if (end >= 0) close(end);
  }
}

// The child names itself to the guard, because this process may die just after it has started it.
absl::StatusOr<pid_t> ChildGuard::Start(Child child, int output) const {
  if (shell_ == 0) return Spawn(&child, output);
  child.words.insert(child.words.begin(),
                     {"/bin/sh", "-c", R"(echo $$ >&0; exec "$@" </dev/null)", "sh"});
  return Spawn(&child, output, /*input=*/pipe_[1]);
}

bool ChildGuard::IsActiveIn(const std::string& folder) {
  const int file = open(folder.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  struct flock lock = {.l_type = F_WRLCK};
  const bool is_locked = fcntl(file, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  close(file);
  return is_locked;
}

}  // namespace client
