// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/disk_pool.h"

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace server::archive {

absl::StatusOr<DiskPool::Slot*> DiskPool::Take() {
  // Each hanging job holds a thread and its data.
  constexpr int kHangingJobsMax = 4;
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return absl::CancelledError("the archive is closed");
  int hanging = 0;
  Slot* idle = nullptr;
  for (Slot& slot : slots_) {
    if (slot.has_caller) continue;
    if (slot.thread.busy()) {
      ++hanging;
    } else {
      idle = &slot;
    }
  }
  if (hanging >= kHangingJobsMax) {
    return absl::DeadlineExceededError(absl::StrCat("the disk of ", disk_, " does not answer"));
  }
  if (idle == nullptr) idle = &slots_.emplace_back(disk_);
  idle->has_caller = true;
  return idle;
}

absl::Status DiskPool::Run(base::Duration patience, DiskThread::Job job) {
  ASSIGN_OR_RETURN(Slot* const slot, Take());
  absl::Status result = slot->thread.Run(patience, std::move(job));
  const std::lock_guard lock(mutex_);
  slot->has_caller = false;
  return result;
}

void DiskPool::Stop() {
  const std::lock_guard lock(mutex_);
  is_stopped_ = true;
  for (Slot& slot : slots_) slot.thread.Stop(base::Duration::zero(), nullptr);
}

}  // namespace server::archive
