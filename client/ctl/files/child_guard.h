// SPDX-License-Identifier: Apache-2.0
//
// child_guard.h: keeps the time limit of a child after this process is killed, and lets the next
// run wait for that child. Otherwise the child could undo the work of the next run.
//
// The guard is a shell that holds a lock on a folder. The child cannot hold the lock, because the
// daemons that it starts would inherit it.
//
// Threads: one.
// Errors:  none. Without a guard, the child runs nevertheless.

#pragma once

#include <sys/types.h>

#include <array>
#include <string>

#include "absl/time/time.h"
#include "client/ctl/files/child.h"

namespace client {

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
