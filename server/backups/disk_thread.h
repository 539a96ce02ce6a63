// SPDX-License-Identifier: Apache-2.0
//
// disk_thread.h: a thread for the calls to a disk that may hang.
//
// Nobody has to wait for this thread, not even the destructor. So a job must own all that it uses.
// It must not log, and must open its files itself.
//
// Threads: Run from one; the rest from any.

#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "base/time.h"

namespace server {

class DiskThread {
 public:
  using Job = std::function<absl::Status()>;

  // `disk` names the disk in errors.
  explicit DiskThread(std::string disk);
  // Calls Stop.
  ~DiskThread();
  DiskThread(const DiskThread&) = delete;
  DiskThread& operator=(const DiskThread&) = delete;

  // Runs `job` and returns its result. Errors: DeadlineExceeded if it has not ended within
  // `patience`, and at once while such a job still runs; Cancelled after Stop.
  absl::Status Run(base::Duration patience, Job job);
  // Ends the wait of Run. The thread runs `last` after its current job, and ends. Waits for that at
  // most for `patience`.
  void Stop(base::Duration patience, std::function<void()> last);

  // True while a job runs, also one that Run has given up.
  bool busy() const;

 private:
  struct Shared;

  const std::string disk_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace server
