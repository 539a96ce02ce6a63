// SPDX-License-Identifier: Apache-2.0

#include "base/thread_pool.h"

#include <algorithm>
#include <system_error>

namespace base {

ThreadPool::ThreadPool(std::string name, size_t threads, size_t jobs_max, Duration idle_max)
    : name_(std::move(name)), jobs_max_(jobs_max), idle_max_(idle_max), slots_(threads) {}

ThreadPool::~ThreadPool() { Stop(); }

bool ThreadPool::PostBelow(size_t jobs_max, std::function<void()> job) {
  const std::lock_guard lock(mutex_);
  if (stopping_ || jobs_.size() >= jobs_max) return false;
  if (jobs_.size() >= idle_) StartThread();
  if (std::ranges::none_of(slots_, &Slot::runs)) return false;
  jobs_.push_back(std::move(job));
  changed_.notify_one();
  return true;
}

void ThreadPool::StartThread() {
  const auto free = std::ranges::find(slots_, false, &Slot::runs);
  if (free == slots_.end()) return;
  // The slot's last thread needs the mutex no more.
  free->thread.Join();
  try {
    free->thread.Start(name_, [this, slot = &*free] { Run(slot); });
  } catch (const std::system_error&) {
    // A limit of processes must not end the member.
    return;
  }
  free->runs = true;
  ++idle_;
}

void ThreadPool::Run(Slot* slot) {
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait_for(lock, idle_max_, [this] { return stopping_ || !jobs_.empty(); });
    --idle_;
    if (jobs_.empty()) break;
    std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    std::exchange(job, nullptr)();
    lock.lock();
    ++idle_;
  }
  slot->runs = false;
}

void ThreadPool::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
  }
  for (Slot& slot : slots_) slot.thread.Join();
}

}  // namespace base
