// SPDX-License-Identifier: Apache-2.0
//
// waiting_room.h: keeps clients away from a server that cannot serve their calls yet.
//
// A gRPC client with several endpoints uses each one that has answered its HTTP/2 preface. So the
// server delays that answer: just after its start, and for a client that it has sent away. gRPC
// repeats a refused call once. That goes to another endpoint, or waits here if there is none.
// Other connections do not wait, so tools still reach the server.

#pragma once

#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>

#include "base/time.h"
#include "rpc/net/loop.h"

namespace rpc {

// The clients that were sent away, and are about to connect again. Threads: any.
class ExpectedReturns {
 public:
  void Add(const std::string& host, base::TimePoint now, base::TimePoint hold_until);
  // The time until which a new connection from `host` waits. Each Add counts once.
  base::TimePoint Take(const std::string& host, base::TimePoint now);

 private:
  struct Return {
    base::TimePoint expected_until;
    base::TimePoint hold_until;
  };

  std::mutex mutex_;
  std::multimap<std::string, Return> by_host_;
  base::TimePoint sweep_due_;
};

// The waiting connections of one loop. Threads: the loop's.
class WaitingRoom {
 public:
  // Nobody waits while `is_needed` returns false.
  WaitingRoom(Loop* loop, std::function<bool()> is_needed);

  // Calls `admit` at the time `until`, or earlier.
  void Add(base::TimePoint until, std::function<void()> admit);
  void AdmitAll();

 private:
  struct Guest {
    base::TimePoint until;
    std::function<void()> admit;
  };
  void AdmitDue();

  Loop& loop_;
  const std::function<bool()> is_needed_;
  std::list<Guest> guests_;
  Loop::Timer look_;
};

}  // namespace rpc
