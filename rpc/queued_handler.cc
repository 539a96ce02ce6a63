// SPDX-License-Identifier: Apache-2.0

#include "rpc/queued_handler.h"

#include <list>
#include <mutex>
#include <string>
#include <utility>

#include "rpc/client_memory.h"

namespace rpc {
namespace {

// May outlive the stream, while a job runs.
class Queue : public std::enable_shared_from_this<Queue> {
 public:
  Queue(std::unique_ptr<QueueableHandler> handler, std::shared_ptr<MemoryAccount> account,
        RunElsewhere run)
      : handler_(std::move(handler)), run_(std::move(run)), memory_(std::move(account)) {}

  void Add(std::string message) {
    std::unique_lock lock(mutex_);
    if (refused_) return;
    if (!busy_ && handler_->IsQuick(message.size())) {
      lock.unlock();
      return handler_->OnMessage(std::move(message));
    }
    const absl::Status claimed = memory_.TrySet(bytes_ + MemoryOf(message));
    if (!claimed.ok()) {
      refused_ = true;
      DropMessages();
      lock.unlock();
      return handler_->Refuse(claimed);
    }
    bytes_ += MemoryOf(message);
    messages_.push_back(std::move(message));
    if (std::exchange(busy_, true)) return;
    lock.unlock();
    Continue();
  }

  void HalfClose() {
    std::unique_lock lock(mutex_);
    half_close_waits_ = busy_;
    if (busy_) return;
    lock.unlock();
    handler_->OnHalfClose();
  }

  void Drained() { handler_->OnDrained(); }

  void Done() {
    std::unique_lock lock(mutex_);
    DropMessages();
    half_close_waits_ = false;
    done_waits_ = busy_;
    if (busy_) return;
    lock.unlock();
    handler_->OnDone();
  }

 private:
  static size_t MemoryOf(const std::string& message) {
    return message.size() + 2 * sizeof(std::string);
  }

  // Requires: mutex_ is held.
  void DropMessages() {
    messages_.clear();
    memory_.Set(bytes_ = 0);
  }

  // Each step is a job of its own, so that other clients get their turn.
  void Continue() {
    run_([self = shared_from_this()] { self->Step(); });
  }

  void Step() {
    std::unique_lock lock(mutex_);
    if (!messages_.empty()) {
      std::string message = std::move(messages_.front());
      messages_.pop_front();
      memory_.Set(bytes_ -= MemoryOf(message));
      lock.unlock();
      handler_->OnMessage(std::move(message));
    } else if (std::exchange(half_close_waits_, false)) {
      lock.unlock();
      handler_->OnHalfClose();
    } else {
      busy_ = false;
      const bool done = done_waits_;
      lock.unlock();
      if (done) handler_->OnDone();
      return;
    }
    Continue();
  }

  const std::unique_ptr<QueueableHandler> handler_;
  const RunElsewhere run_;
  std::mutex mutex_;
  // The fields below are guarded by mutex_. While `busy_` is set, the handler belongs to the jobs.
  bool busy_ = false;
  std::list<std::string> messages_;
  size_t bytes_ = 0;
  MemoryClaim memory_;
  bool refused_ = false;
  bool half_close_waits_ = false;
  bool done_waits_ = false;
};

class QueuedHandler final : public StreamHandler {
 public:
  explicit QueuedHandler(std::shared_ptr<Queue> queue) : queue_(std::move(queue)) {}

  void OnMessage(std::string message) override { queue_->Add(std::move(message)); }
  void OnHalfClose() override { queue_->HalfClose(); }
  void OnDrained() override { queue_->Drained(); }
  void OnDone() override { queue_->Done(); }

 private:
  const std::shared_ptr<Queue> queue_;
};

}  // namespace

std::unique_ptr<StreamHandler> Queued(std::unique_ptr<QueueableHandler> handler,
                                      std::shared_ptr<MemoryAccount> account, RunElsewhere run) {
  return std::make_unique<QueuedHandler>(
      std::make_shared<Queue>(std::move(handler), std::move(account), std::move(run)));
}

}  // namespace rpc
