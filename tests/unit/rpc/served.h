// SPDX-License-Identifier: Apache-2.0
//
// served.h: a server for tests of the transport, with a few methods and plain HTTP paths.
//
//   /t.T/Echo    unary; answers with the request; "fail" fails
//   /t.T/Method  unary; answers with the name of the method
//   /t.T/Never   unary; ends when its client has gone
//   /t.T/Later   unary; the test ends it with `later`
//   /t.T/Slow    unary; moves the clock by a second, and answers with its deadline
//   /t.T/Large   unary; answers with 1 MiB
//   /t.T/Chat    stream; answers each message; "finish" and the half close end it; the answer to
//                "method" is the name of the method
//   GET /hello   "hello", with its length
//   GET /gone    "gone", when the request is cancelled
//   any other    the body of the request, in chunks

#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <semaphore>

#include "rpc/server/server.h"
#include "tests/unit/rpc/moved_clock.h"

namespace rpc {

class Served {
 public:
  // `options` must have no addresses.
  explicit Served(ServerOptions options = {}, std::shared_ptr<TlsContext> tls = nullptr,
                  bool http = true, bool tls_is_optional = false);

  int port() const { return server->ports()[0]; }
  // Moves the clock forward, and makes the server look at it.
  void Pass(base::Duration time);

  MovedClock clock;
  Registry registry;
  // Counts the calls of Never that were cancelled.
  std::counting_semaphore<> cancelled{0};
  // The callback of the only call of Later.
  std::promise<UnaryDone> later;
  // Must be the last member, because its handlers use the others.
  std::unique_ptr<Server> server;
};

}  // namespace rpc
