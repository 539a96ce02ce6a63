// SPDX-License-Identifier: Apache-2.0
//
// long_work.h: threads that decode large requests, convert JSON and write the metrics page. This
// work would delay the other connections of an event loop.
//
// Connections take turns, and each has one job running at a time. So the requests of one connection
// do not delay those of another. The queues are bounded by the claims of their requests
// (rpc/client_memory.h).
//
// Threads: any.

#pragma once

#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <mutex>
#include <string>

#include "base/thread_pool.h"
#include "rpc/handler.h"
#include "rpc/http_handler.h"

namespace server {

class LongWork {
 public:
  // Any message of this size can be decoded and checked in a few milliseconds.
  static constexpr size_t kQuickRequestBytes = 32 << 10;

  // `connection` is Call::peer. After Stop, the job runs at once.
  void Post(const std::string& connection, std::function<void()> job);
  // Makes `method` handle larger requests here.
  rpc::Registry::Method TakeLargeRequests(rpc::Registry::Method method);
  // Makes `page` run here. It must respond before it returns, without reading the request's body.
  rpc::HttpHandler TakePage(rpc::HttpHandler page);
  // Returns when all jobs have run.
  void Stop() { threads_.Stop(); }

 private:
  rpc::UnaryHandler Take(rpc::UnaryHandler handler);
  rpc::StreamOpener Take(rpc::StreamOpener open);
  // Runs the next job of the connection, and then queues behind the other connections.
  void TakeTurn(const std::string& connection);

  std::mutex mutex_;
  // A connection is here while it has a job that waits or runs. Guarded by mutex_.
  std::map<std::string, std::deque<std::function<void()>>> jobs_;
  // Declared last, because its threads use the others.
  base::ThreadPool threads_{"long work", /*threads=*/2, std::numeric_limits<size_t>::max()};
};

}  // namespace server
