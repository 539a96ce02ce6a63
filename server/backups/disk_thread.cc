// SPDX-License-Identifier: Apache-2.0

#include "server/backups/disk_thread.h"

#include <pthread.h>
#include <unistd.h>

#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"

namespace server {
namespace {

// A thread that the kernel cannot kill keeps the descriptors of its process open. With a table of
// its own, the member's ports and the lock of its data directory become free when the member ends.
void LeaveDescriptorsOfProcess() {
  // ThreadSanitizer takes equal numbers for the same descriptor.
#ifndef __SANITIZE_THREAD__
  // Linux before 5.9 refuses this, and the table stays shared.
  close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_UNSHARE);
#endif
}

}  // namespace

struct DiskThread::Shared {
  void Serve() {
    std::unique_lock lock(mutex);
    for (;;) {
      changed.wait(lock, [this] { return job != nullptr || stopping; });
      if (stopping) break;
      Job current = std::exchange(job, nullptr);
      lock.unlock();
      absl::Status status = std::exchange(current, nullptr)();
      lock.lock();
      result = std::move(status);
      busy = false;
      changed.notify_all();
    }
    std::function<void()> run = std::exchange(last, nullptr);
    lock.unlock();
    if (run != nullptr) std::exchange(run, nullptr)();
    lock.lock();
    ended = true;
    changed.notify_all();
  }

  std::mutex mutex;
  std::condition_variable changed;
  // The fields below are guarded by mutex.
  Job job;
  std::function<void()> last;
  absl::Status result;
  bool busy = false;
  bool stopping = false;
  bool ended = false;
};

DiskThread::DiskThread(std::string disk)
    : disk_(std::move(disk)), shared_(std::make_shared<Shared>()) {
  std::thread([shared = shared_] {
    pthread_setname_np(pthread_self(), "backup disk");
    LeaveDescriptorsOfProcess();
    shared->Serve();
  }).detach();
}

DiskThread::~DiskThread() { Stop(base::Duration::zero(), nullptr); }

absl::Status DiskThread::Run(base::Duration patience, Job job) {
  std::unique_lock lock(shared_->mutex);
  if (!shared_->busy && !shared_->stopping) {
    shared_->busy = true;
    shared_->job = std::move(job);
    shared_->changed.notify_all();
    shared_->changed.wait_for(lock, patience,
                              [this] { return !shared_->busy || shared_->stopping; });
    if (!shared_->busy) return shared_->result;
  }
  if (shared_->stopping) return absl::CancelledError("the member stops");
  return absl::DeadlineExceededError(absl::StrCat("the disk of ", disk_, " does not answer"));
}

bool DiskThread::busy() const {
  const std::lock_guard lock(shared_->mutex);
  return shared_->busy;
}

void DiskThread::Stop(base::Duration patience, std::function<void()> last) {
  std::unique_lock lock(shared_->mutex);
  if (std::exchange(shared_->stopping, true)) return;
  shared_->last = std::move(last);
  shared_->changed.notify_all();
  shared_->changed.wait_for(lock, patience, [this] { return shared_->ended; });
}

}  // namespace server
