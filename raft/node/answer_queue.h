// SPDX-License-Identifier: Apache-2.0
//
// answer_queue.h: a queue for work that would block the raft, log and apply threads: callbacks of
// clients, which may read the state and write to connections.
//
// Threads: Push from any thread; the other methods from the answer threads.

#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

namespace raft {

class AnswerQueue {
 public:
  using Answer = std::function<void()>;

  // A thread takes up to `batch` answers at a time. Small batches spread a burst over several
  // threads. Use 1 if each answer may take long.
  explicit AnswerQueue(size_t batch = 16) : batch_(batch) {}

  size_t size() const {
    std::lock_guard lock(mutex_);
    return answers_.size();
  }

  // False if the queue is closed; then nothing is added.
  bool Push(std::vector<Answer> answers) {
    if (answers.empty()) return true;
    bool many;
    {
      std::lock_guard lock(mutex_);
      if (closed_) return false;
      for (Answer& answer : answers) answers_.push_back(std::move(answer));
      many = answers_.size() > batch_;
    }
    if (many) {
      filled_.notify_all();
    } else {
      filled_.notify_one();
    }
    return true;
  }

  // Runs up to one batch. False if the queue was empty.
  bool RunSome() { return Run(TakeSome(false)); }

  // Waits for work and runs it. False if the queue is closed and empty.
  bool WaitAndRunSome() { return Run(TakeSome(true)); }

  void Close() {
    std::lock_guard lock(mutex_);
    closed_ = true;
    filled_.notify_all();
  }

 private:
  std::vector<Answer> TakeSome(bool wait) {
    std::unique_lock lock(mutex_);
    if (wait) filled_.wait(lock, [this] { return closed_ || !answers_.empty(); });
    std::vector<Answer> taken;
    while (!answers_.empty() && taken.size() < batch_) {
      taken.push_back(std::move(answers_.front()));
      answers_.pop_front();
    }
    return taken;
  }

  static bool Run(const std::vector<Answer>& answers) {
    for (const Answer& answer : answers) answer();
    return !answers.empty();
  }

  const size_t batch_;
  mutable std::mutex mutex_;
  std::condition_variable filled_;
  std::deque<Answer> answers_;
  bool closed_ = false;
};

}  // namespace raft
