// SPDX-License-Identifier: Apache-2.0

#include "tests/bench/connections.h"

#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <cstdio>
#include <iterator>
#include <utility>

#include "absl/strings/str_split.h"
#include "glog/logging.h"

namespace bench {

Connections::Connections() : epoll_(epoll_create1(EPOLL_CLOEXEC)) { PCHECK(epoll_ >= 0); }

Connections::~Connections() { close(epoll_); }

bool Connections::Open(const std::string& endpoints, uint64_t count, const std::string& token,
                       const Http2Caller::Done& done, const Http2Caller::OnMessage& on_message) {
  const std::vector<std::string> all = absl::StrSplit(endpoints, ',');
  for (uint64_t number = 0; number < count; ++number) {
    auto connection = Http2Caller::Connect(all[number % all.size()], token, done, on_message);
    if (!connection.ok()) {
      std::fprintf(stderr, "load: %s\n", connection.status().ToString().c_str());
      return false;
    }
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = number;
    PCHECK(epoll_ctl(epoll_, EPOLL_CTL_ADD, (*connection)->descriptor(), &event) == 0);
    connections_.push_back(*std::move(connection));
  }
  return true;
}

bool Connections::Turn(Clock::time_point until) {
  for (uint64_t number = 0; number < connections_.size(); ++number) {
    Http2Caller& connection = *connections_[number];
    const bool wanted_writable = connection.wants_writable();
    if (!connection.Flush()) return false;
    if (connection.wants_writable() == wanted_writable) continue;
    epoll_event event{};
    event.events = EPOLLIN | (connection.wants_writable() ? EPOLLOUT : 0u);
    event.data.u64 = number;
    PCHECK(epoll_ctl(epoll_, EPOLL_CTL_MOD, connection.descriptor(), &event) == 0);
  }
  epoll_event events[64];
  // The timeout of epoll_wait has whole milliseconds.
  const std::chrono::nanoseconds left = until - Clock::now();
  const bool is_short = left < std::chrono::milliseconds(100);
  if (is_short && left.count() > 0) {
    pollfd ready = {epoll_, POLLIN, 0};
    const timespec timeout = {0, left.count()};
    ppoll(&ready, 1, &timeout, nullptr);
  }
  const int count = epoll_wait(epoll_, events, std::size(events), is_short ? 0 : 100);
  for (int i = 0; i < count; ++i) {
    if (!connections_[events[i].data.u64]->OnReadable()) return false;
  }
  return true;
}

}  // namespace bench
