// SPDX-License-Identifier: Apache-2.0
//
// http1_connection.h: serves HTTP/1.1 and HTTP/1.0 requests of one client, one after the other.
//
// Boost.Beast parses the requests, and refuses ambiguous ones.
//
// Source: RFC 9112. Threads: the loop's.

#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/time.h"
#include "rpc/client_memory.h"
#include "rpc/http_handler.h"
#include "rpc/net/loop.h"
#include "rpc/net/socket.h"
#include "rpc/size_limit.h"

namespace rpc {

struct Http1Options {
  size_t header_bytes_max = 1 << 20;
  // A longer body ends with 413.
  size_t body_bytes_max = 4 << 20;
  // May be null.
  const LargerLimits* larger_limits = nullptr;
  // The time limit for receiving a request, and for the pause between two requests.
  base::Duration request_timeout = std::chrono::minutes(5);
  base::Duration idle_timeout = std::chrono::minutes(5);
  // A client must take each part of a response within this time.
  base::Duration unread_max = std::chrono::minutes(1);
  // False: the connection ends after its first response.
  bool keeps_alive = true;
  // May be null.
  std::shared_ptr<MemoryAccount> account;
};

class Http1Connection : public Loop::Participant {
 public:
  // `first_bytes` have been read already. `handler` must outlive the connection. `ended` is called
  // once; the connection must then be destroyed when the turn is over.
  static std::unique_ptr<Http1Connection> New(Loop* loop, std::unique_ptr<Socket> socket,
                                              std::string first_bytes, const Http1Options& options,
                                              const HttpHandler* handler,
                                              std::function<void(Http1Connection*)> ended);

  // Ends after the current response.
  virtual void Drain() = 0;
  virtual void End() = 0;

  virtual const std::string& peer() const = 0;
  virtual const std::shared_ptr<MemoryAccount>& account() const = 0;
};

}  // namespace rpc
