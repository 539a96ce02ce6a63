// SPDX-License-Identifier: Apache-2.0
//
// newcomers.h: watches the connections of a loop that have not received an answer yet.
//
// In each turn of the loop, only a few of them are served. So thousands of connections that are
// opened at once, or that only send pings, hardly delay the clients that are being served.
//
// Threads: the loop's.

#pragma once

#include <cstdint>

#include "rpc/net/loop.h"

namespace rpc {

class Newcomers final : public Loop::Participant {
 public:
  // Destroy this object with Loop::DestroyLater, or after `loop` has ended.
  explicit Newcomers(Loop* loop);
  ~Newcomers() override;
  Newcomers(const Newcomers&) = delete;
  Newcomers& operator=(const Newcomers&) = delete;

  // These are the functions of Loop.
  void Watch(int descriptor, uint32_t events, Participant* participant);
  void Change(int descriptor, uint32_t events, Participant* participant);
  void Forget(int descriptor);

 private:
  void OnReady(uint32_t events) override;

  const int epoll_;
};

}  // namespace rpc
