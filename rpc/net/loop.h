// SPDX-License-Identifier: Apache-2.0
//
// loop.h: one thread that waits for descriptors (epoll), for other threads, and for due times.
//
// A participant belongs to one loop, and only the loop's thread uses it, so it needs no lock. Other
// threads hand over arrivals. The loop works in turns: ready descriptors, arrivals, due times, and
// then OnTurnEnd of all participants that asked for it. So everything that a connection has to send
// after a turn is sent with one write.
//
// Threads: each function says who may call it.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/time.h"

namespace rpc {

class Loop {
 public:
  // Something that another thread hands over to the loop's thread. Its owner must keep it alive
  // until Arrive.
  class Arrival {
   public:
    virtual void Arrive() = 0;

   protected:
    ~Arrival() = default;
  };

  class Participant {
   public:
    virtual ~Participant() = default;
    // `events` are those of epoll_wait(2).
    virtual void OnReady(uint32_t events) {}
    // Once after each AtTurnEnd.
    virtual void OnTurnEnd() {}

   private:
    friend class Loop;
    bool at_turn_end_ = false;
  };

  // Calls `due` at a time. Must be destroyed on the loop's thread.
  class Timer {
   public:
    Timer(Loop* loop, std::function<void()> due) : loop_(loop), due_(std::move(due)) {}
    ~Timer() { Clear(); }
    Timer(const Timer&) = delete;
    Timer& operator=(const Timer&) = delete;
    // Replaces an earlier time. Threads: the loop's.
    void Set(base::TimePoint when);
    void Clear();
    bool set() const { return when_ != base::kForever; }
    // kForever if it is not set.
    base::TimePoint when() const { return when_; }

   private:
    friend class Loop;
    Loop* const loop_;
    const std::function<void()> due_;
    base::TimePoint when_ = base::kForever;
  };

  // `name`: at most 15 characters. `top -H` and gdb show it. `clock` must outlive the loop.
  Loop(const std::string& name, const base::Clock* clock);
  // Ends the thread, after all arrivals that were brought before. Participants that are still here
  // are not called again.
  ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  // Threads: any. `arrival` arrives in the current turn or the next one.
  void Bring(Arrival* arrival);
  // Like Bring. Slower, because it allocates.
  void Run(std::function<void()> job);
  // Runs `job` on the loop's thread and returns when it has ended. Threads: any but the loop's.
  void RunAndWait(const std::function<void()>& job);

  // The functions below are for the loop's thread only.

  void Watch(int descriptor, uint32_t events, Participant* participant);
  void Change(int descriptor, uint32_t events, Participant* participant);
  // Call it before the descriptor is closed.
  void Forget(int descriptor);
  void AtTurnEnd(Participant* participant);
  // Destroys the participant when the turn is over. Its OnTurnEnd may still be called before that.
  void DestroyLater(std::unique_ptr<Participant> participant);
  // The time at which the turn began.
  base::TimePoint now() const { return now_; }
  // How long the turn has taken so far.
  base::Duration TurnTime() const { return clock_.Now() - now_; }
  bool IsCurrentThread() const { return std::this_thread::get_id() == thread_.get_id(); }

 private:
  void Main();
  void Turn();
  // Returns -1 if the loop may sleep without limit.
  int MillisecondsToSleep();
  void TakeArrivals();
  void RunDueTimers();
  void EndTurn();

  const base::Clock& clock_;
  const int epoll_;
  const int wake_event_;
  base::TimePoint now_;
  bool ends_ = false;
  std::set<std::pair<base::TimePoint, Timer*>> timers_;
  // Arrivals that were brought by the loop's own thread.
  std::vector<Arrival*> own_arrivals_;
  std::vector<Arrival*> arriving_;
  std::vector<Participant*> turn_end_;
  std::vector<std::unique_ptr<Participant>> destroyed_;

  std::mutex mutex_;
  // Both are guarded by mutex_.
  std::vector<Arrival*> arrivals_;
  bool asleep_ = false;

  // Threads that are about to write to wake_event_.
  std::atomic<int> wakers_ = 0;

  // Declared last: it uses all the others.
  std::thread thread_;
};

}  // namespace rpc
