// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/loop.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <future>

#include "glog/logging.h"

namespace rpc {
namespace {

// The descriptors that a turn handles. An answer waits until the current turn has ended. So a turn
// must be short, even if thousands of connections send something at the same time.
constexpr int kEventsMax = 32;

class Job final : public Loop::Arrival {
 public:
  explicit Job(std::function<void()> run) : run_(std::move(run)) {}
  void Arrive() override {
    run_();
    delete this;
  }

 private:
  const std::function<void()> run_;
};

}  // namespace

void Loop::Timer::Set(base::TimePoint when) {
  if (when == when_) return;
  Clear();
  if (when == base::kForever) return;
  when_ = when;
  loop_->timers_.emplace(when, this);
}

void Loop::Timer::Clear() {
  if (when_ == base::kForever) return;
  loop_->timers_.erase({when_, this});
  when_ = base::kForever;
}

Loop::Loop(const std::string& name, const base::Clock* clock)
    : clock_(*clock),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_event_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      now_(clock->Now()) {
  PCHECK(epoll_ >= 0);
  PCHECK(wake_event_ >= 0);
  Watch(wake_event_, EPOLLIN, nullptr);
  std::promise<void> assigned;
  thread_ = std::thread([this, started = assigned.get_future()]() mutable {
    // The thread must not start before thread_ is set, because IsCurrentThread reads it.
    started.wait();
    Main();
  });
  pthread_setname_np(thread_.native_handle(), name.c_str());
  assigned.set_value();
}

Loop::~Loop() {
  Run([this] { ends_ = true; });
  thread_.join();
  // The arrival of another thread may be handled before that thread has written to wake_event_. So
  // wait for these threads before closing it.
  while (wakers_ != 0) std::this_thread::yield();
  close(wake_event_);
  close(epoll_);
}

void Loop::Bring(Arrival* arrival) {
  if (IsCurrentThread()) {
    own_arrivals_.push_back(arrival);
    return;
  }
  bool wake;
  {
    std::lock_guard lock(mutex_);
    arrivals_.push_back(arrival);
    wake = std::exchange(asleep_, false);
    if (wake) ++wakers_;
  }
  if (!wake) return;
  const uint64_t one = 1;
  PCHECK(write(wake_event_, &one, sizeof(one)) == sizeof(one));
  --wakers_;
}

void Loop::Run(std::function<void()> job) { Bring(new Job(std::move(job))); }

void Loop::RunAndWait(const std::function<void()>& job) {
  std::promise<void> ended;
  Run([&] {
    job();
    ended.set_value();
  });
  ended.get_future().wait();
}

void Loop::Watch(int descriptor, uint32_t events, Participant* participant) {
  epoll_event event = {};
  event.events = events;
  event.data.ptr = participant;
  PCHECK(epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event) == 0);
}

void Loop::Change(int descriptor, uint32_t events, Participant* participant) {
  epoll_event event = {};
  event.events = events;
  event.data.ptr = participant;
  PCHECK(epoll_ctl(epoll_, EPOLL_CTL_MOD, descriptor, &event) == 0);
}

void Loop::Forget(int descriptor) {
  PCHECK(epoll_ctl(epoll_, EPOLL_CTL_DEL, descriptor, nullptr) == 0);
}

void Loop::AtTurnEnd(Participant* participant) {
  if (std::exchange(participant->at_turn_end_, true)) return;
  turn_end_.push_back(participant);
}

void Loop::DestroyLater(std::unique_ptr<Participant> participant) {
  destroyed_.push_back(std::move(participant));
}

void Loop::Main() {
  while (!ends_ || !own_arrivals_.empty()) Turn();
}

void Loop::Turn() {
  std::array<epoll_event, kEventsMax> events;
  const int count = epoll_wait(epoll_, events.data(), kEventsMax, MillisecondsToSleep());
  PCHECK(count >= 0 || errno == EINTR);
  now_ = clock_.Now();
  for (int i = 0; i < count; ++i) {
    auto* participant = static_cast<Participant*>(events[i].data.ptr);
    if (participant != nullptr) {
      participant->OnReady(events[i].events);
      continue;
    }
    uint64_t wakes;
    PCHECK(read(wake_event_, &wakes, sizeof(wakes)) == sizeof(wakes));
  }
  TakeArrivals();
  RunDueTimers();
  EndTurn();
}

int Loop::MillisecondsToSleep() {
  {
    std::lock_guard lock(mutex_);
    asleep_ = arrivals_.empty() && own_arrivals_.empty();
    if (!asleep_) return 0;
  }
  if (timers_.empty()) return -1;
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(timers_.begin()->first - clock_.Now());
  return static_cast<int>(std::clamp<int64_t>(left.count(), 0, 1'000'000));
}

void Loop::TakeArrivals() {
  {
    std::lock_guard lock(mutex_);
    asleep_ = false;
    arriving_.swap(arrivals_);
  }
  for (Arrival* arrival : arriving_) arrival->Arrive();
  arriving_.clear();
  // Arrivals that these bring are handled in the next turn.
  arriving_.swap(own_arrivals_);
  for (Arrival* arrival : arriving_) arrival->Arrive();
  arriving_.clear();
}

void Loop::RunDueTimers() {
  while (!timers_.empty() && timers_.begin()->first <= now_) {
    Timer* const timer = timers_.begin()->second;
    timer->Clear();
    timer->due_();
  }
}

void Loop::EndTurn() {
  // OnTurnEnd may add participants, so this loop uses an index.
  for (size_t i = 0; i < turn_end_.size(); ++i) {
    turn_end_[i]->at_turn_end_ = false;
    turn_end_[i]->OnTurnEnd();
  }
  turn_end_.clear();
  // Repeated, because a destructor may add others.
  while (!destroyed_.empty()) std::exchange(destroyed_, {}).clear();
}

}  // namespace rpc
