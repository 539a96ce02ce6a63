// SPDX-License-Identifier: Apache-2.0
//
// connections.h: the connections of a load generator, and the loop that serves them.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/bench/http2_caller.h"
#include "tests/bench/report.h"

namespace bench {

class Connections {
 public:
  Connections();
  ~Connections();
  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;

  // Opens `count` connections, spread over the endpoints ("host:port,host:port"). Prints an error
  // and returns false if one fails. For the other parameters see Http2Caller::Connect.
  bool Open(const std::string& endpoints, uint64_t count, const std::string& token,
            const Http2Caller::Done& done, const Http2Caller::OnMessage& on_message);

  size_t size() const { return connections_.size(); }
  // Callers are spread over the connections.
  Http2Caller& Of(uint32_t caller) { return *connections_[caller % connections_.size()]; }

  // Sends what was asked for, and handles responses. Waits for them up to 100 ms, and not beyond
  // `until`. Returns false if a connection broke.
  bool Turn(Clock::time_point until = Clock::time_point::max());

 private:
  const int epoll_;
  std::vector<std::unique_ptr<Http2Caller>> connections_;
};

}  // namespace bench
