// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/child.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <string_view>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/time.h"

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

// One read empties a pipe.
void TakeOutput(int pipe, int wait_ms, size_t bytes_max, std::string* output) {
  pollfd readable = {.fd = pipe, .events = POLLIN};
  if (poll(&readable, 1, wait_ms) != 1) return;
  std::string piece(static_cast<size_t>(fcntl(pipe, F_GETPIPE_SZ)), '\0');
  const ssize_t bytes = read(pipe, piece.data(), piece.size());
  if (bytes > 0) output->append(piece, 0, static_cast<size_t>(bytes));
  output->erase(0, output->size() - std::min(output->size(), bytes_max));
}

// A daemon that the child has started would die at its next line, if nobody read the pipe. This
// reader lives as long as the daemon, also after this process.
void DrainIfInUse(int pipe) {
  pollfd state = {.fd = pipe};
  if (poll(&state, 1, 0) == 1) return;
  Child reader = {.words = {"/bin/sh", "-c", "exec 3<&1 >/dev/null 2>&1; cd /; cat <&3 3<&- &"}};
  if (const absl::StatusOr<pid_t> shell = Spawn(&reader, pipe); shell.ok())
    waitpid(*shell, nullptr, 0);
}

}  // namespace

absl::StatusOr<pid_t> Spawn(Child* child, int output, int input) {
  std::vector<char*> words;
  std::vector<char*> variables;
  words.reserve(child->words.size() + 1);
  for (std::string& word : child->words) words.push_back(word.data());
  for (char** own = environ; *own != nullptr; ++own) {
    const auto replaces = [&](std::string_view given) {
      return std::string_view(*own).starts_with(given.substr(0, given.find('=') + 1));
    };
    if (std::ranges::none_of(child->variables, replaces)) variables.push_back(*own);
  }
  for (std::string& variable : child->variables) variables.push_back(variable.data());
  words.push_back(nullptr);
  variables.push_back(nullptr);

  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  if (output >= 0) {
    posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  if (input >= 0) posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  // The program must not inherit the signals that this process blocks.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETSIGMASK | (output >= 0 ? POSIX_SPAWN_SETPGROUP : 0));
  // The parent may have left this signal ignored, and waitpid then gets no exit code.
  std::signal(SIGCHLD, SIG_DFL);
  pid_t id = 0;
  const int error =
      posix_spawnp(&id, words[0], &files, &attributes, words.data(), variables.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return absl::ErrnoToStatus(error, "cannot run " + child->words[0]);
  return id;
}

absl::StatusOr<std::string> RunChild(const Child& child) {
  std::array<int, 2> pipe{};
  if (pipe2(pipe.data(), O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "cannot make a pipe");
  const absl::Cleanup close_pipe = [&] {
    close(pipe[1]);
    DrainIfInUse(pipe[0]);
    close(pipe[0]);
  };
  const ChildGuard guard(child.guarded_in, child.timeout);
  ASSIGN_OR_RETURN(const pid_t id, guard.Start(child, pipe[1]));

  // A daemon that the child starts keeps the pipe open, so only the child's own end counts.
  const base::SystemClock clock;
  const base::TimePoint began = clock.Now();
  std::string output;
  std::string end;
  int status = -1;
  while (waitpid(id, &status, WNOHANG) == 0) {
    if (absl::FromChrono(clock.Now() - began) > child.timeout) {
      kill(-id, SIGKILL);
      end = "no end within " + absl::FormatDuration(child.timeout);
    }
    TakeOutput(pipe[0], /*wait_ms=*/2, child.output_bytes_max, &output);
  }
  TakeOutput(pipe[0], /*wait_ms=*/0, child.output_bytes_max, &output);
  if (status == 0) return output;
  if (end.empty()) {
    end = WIFEXITED(status) ? absl::StrCat("exit code ", WEXITSTATUS(status))
                            : absl::StrCat("signal ", WTERMSIG(status));
  }
  absl::StripAsciiWhitespace(&output);
  return absl::UnknownError(absl::StrCat(end, output.empty() ? "" : ": ", output));
}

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
