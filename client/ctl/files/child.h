// SPDX-License-Identifier: Apache-2.0
//
// child.h: runs another program with a time limit, and keeps what it prints.
//
// Threads: any.

#pragma once

#include <sys/types.h>

#include <array>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace client {

struct Child {
  std::vector<std::string> words;
  // "NAME=value". They replace those of this process.
  std::vector<std::string> variables;
  // After this time, it is killed with all that it has started.
  absl::Duration timeout;
  // Of a longer output, the end is kept.
  size_t output_bytes_max = 0;
  // The folder of its ChildGuard. Empty for none.
  std::string guarded_in;
};

// Returns what it has printed to stdout and stderr. Its input is empty.
// Errors: unless it exits with 0, how it has ended, and then its output.
absl::StatusOr<std::string> RunChild(const Child& child);

// Only starts the program. With an `output` of -1, it shares the files and the group of this
// process.
absl::StatusOr<pid_t> Spawn(Child* child, int output, int input = -1);

// Keeps the time limit of a child after this process is killed, and lets the next run wait for that
// child. Otherwise the child could undo the work of the next run.
//
// The guard is a shell that holds a lock on a folder. The child cannot hold the lock, because the
// daemons that it starts would inherit it.
//
// Threads: one.
// Errors:  none. Without a guard, the child runs nevertheless.
class ChildGuard {
 public:
  ChildGuard(const std::string& folder, absl::Duration timeout);
  ~ChildGuard();
  ChildGuard(const ChildGuard&) = delete;
  ChildGuard& operator=(const ChildGuard&) = delete;

  // As Spawn. Requires: an `output`, so that the child leads a process group.
  absl::StatusOr<pid_t> Start(Child child, int output) const;

  static bool IsActiveIn(const std::string& folder);

 private:
  // The shell reads the id of the child, and then waits for the end of this pipe.
  std::array<int, 2> pipe_ = {-1, -1};
  pid_t shell_ = 0;
};

}  // namespace client
