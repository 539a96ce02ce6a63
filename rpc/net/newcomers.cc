// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/newcomers.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "glog/logging.h"

namespace rpc {
namespace {

// A new connection with its first request takes about 0.1 ms.
constexpr int kServedAtOnce = 8;

void Control(int epoll, int operation, int descriptor, uint32_t events,
             Loop::Participant* participant) {
  epoll_event event = {};
  event.events = events;
  event.data.ptr = participant;
  PCHECK(epoll_ctl(epoll, operation, descriptor, &event) == 0);
}

}  // namespace

Newcomers::Newcomers(Loop* loop) : epoll_(epoll_create1(EPOLL_CLOEXEC)) {
  PCHECK(epoll_ >= 0);
  // The descriptor is ready as long as one of those that it watches is ready.
  loop->RunAndWait([this, loop] { loop->Watch(epoll_, EPOLLIN, this); });
}

Newcomers::~Newcomers() { close(epoll_); }

void Newcomers::Watch(int descriptor, uint32_t events, Participant* participant) {
  Control(epoll_, EPOLL_CTL_ADD, descriptor, events, participant);
}

void Newcomers::Change(int descriptor, uint32_t events, Participant* participant) {
  Control(epoll_, EPOLL_CTL_MOD, descriptor, events, participant);
}

void Newcomers::Forget(int descriptor) { Control(epoll_, EPOLL_CTL_DEL, descriptor, 0, nullptr); }

void Newcomers::OnReady(uint32_t) {
  std::array<epoll_event, kServedAtOnce> events;
  const int count = epoll_wait(epoll_, events.data(), kServedAtOnce, /*timeout=*/0);
  PCHECK(count >= 0 || errno == EINTR);
  for (int i = 0; i < count; ++i) {
    static_cast<Participant*>(events[i].data.ptr)->OnReady(events[i].events);
  }
}

}  // namespace rpc
