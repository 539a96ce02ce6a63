// SPDX-License-Identifier: Apache-2.0
//
// child.h: runs another program with a time limit, and keeps what it prints.
//
// Threads: any.

#pragma once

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

}  // namespace client
