// SPDX-License-Identifier: Apache-2.0
//
// disk_pool.h: a DiskThread for each concurrent call, so that no call waits for another one.
//
// Threads: any.

#pragma once

#include <list>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "server/backups/disk_thread.h"

namespace server::archive {

class DiskPool {
 public:
  // `disk` names the disk in errors.
  explicit DiskPool(std::string disk) : disk_(std::move(disk)) {}

  // Like DiskThread::Run. A job must close its files, because the next one may get another thread.
  absl::Status Run(base::Duration patience, DiskThread::Job job);
  void Stop();

 private:
  struct Slot {
    explicit Slot(const std::string& disk) : thread(disk) {}

    DiskThread thread;
    bool has_caller = false;
  };
  absl::StatusOr<Slot*> Take();

  const std::string disk_;
  std::mutex mutex_;
  std::list<Slot> slots_;
  bool is_stopped_ = false;
};

}  // namespace server::archive
