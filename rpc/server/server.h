// SPDX-License-Identifier: Apache-2.0
//
// server.h: serves the methods of a registry to gRPC clients, over HTTP/2.
//
// Each connection belongs to one loop (loop.h), whose thread runs the handlers of its calls.
//
// Threads: Start and Stop must be called from one thread.

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "rpc/handler.h"
#include "rpc/http_handler.h"
#include "rpc/size_limit.h"
#include "rpc/tls/tls.h"

namespace rpc {

class Acceptor;
class Loop;

// An address at which a server listens, and the protocols that it serves there.
struct ServerAddress {
  ServerAddress(std::string address) : address(std::move(address)) {}  // NOLINT: implicit
  ServerAddress(const char* address) : address(address) {}             // NOLINT

  // "host:port", or "unix:path" for a socket file. For port 0 the kernel chooses a free port.
  std::string address;
  // Null: connections are not encrypted.
  std::shared_ptr<TlsContext> tls;
  // With `tls`: clients without TLS are served too.
  bool tls_is_optional = false;
  // Serves plain HTTP requests. If it is empty, they are refused.
  HttpHandler http;
  // False: only plain HTTP is served.
  bool grpc = true;
  // If set, these methods are served instead of the server's.
  const Registry* registry = nullptr;
};

struct ServerOptions {
  std::vector<ServerAddress> addresses;
  // If set, it is the result of Server::Reserve for the first addresses.
  std::shared_ptr<Acceptor> reserved;
  // At most 9 characters. Part of the names of the threads.
  std::string name = "rpc";
  // Names the port in the log: "client" or "peer".
  std::string endpoint = "client";
  int loops = 1;
  // If set, the server uses this loop instead of starting its own. It must outlive the server.
  Loop* shared_loop = nullptr;
  // A larger message ends its call with ResourceExhausted.
  size_t receive_bytes_max = 2 << 20;
  // A plain HTTP request with a larger body is refused (413).
  size_t http_body_bytes_max = 4 << 20;
  // Exceptions from both.
  LargerLimits larger_limits;
  uint32_t concurrent_streams_max = 10'000;
  // If not 0, the flow control window of each stream and connection. The credit returns when bytes
  // are read, so a window itself takes no memory.
  uint32_t window_bytes = 0;
  // A client that pings more often is disconnected (GOAWAY too_many_pings).
  base::Duration ping_interval_min = std::chrono::seconds(5);
  // If false, a client without calls may ping only every two hours.
  bool pings_without_calls = false;
  // A silent connection is pinged after `keepalive_time` and closed `keepalive_timeout` later.
  base::Duration keepalive_time = std::chrono::hours(2);
  base::Duration keepalive_timeout = std::chrono::seconds(20);
  // A connection is closed if its client does not begin to speak HTTP within this time.
  base::Duration handshake_timeout = std::chrono::seconds(10);
  // New connections are closed at once while more than this percentage of the allowed descriptors
  // is open. The rest is for other uses, above all for the Raft log.
  int descriptors_percent = 50;
  // A call ends if its client does not receive an answer within this time, plus one second for each
  // 256 KiB. The same limit applies to the time that a client takes to send a request.
  base::Duration unread_max = std::chrono::minutes(1);
  // The kernel closes a connection if the client acknowledges no data for this time. A client that
  // stops reading has the same effect, so the default is `unread_max` plus `keepalive_timeout`.
  std::optional<base::Duration> unacknowledged_max;
  // The memory limit for all connections together (rpc/client_memory.h).
  size_t memory_bytes_max = size_t{256} << 20;
  // While this returns true, new HTTP/2 connections wait during `first_hold` after the start, and
  // after Call::SendAway (waiting_room.h).
  std::function<bool()> is_behind = [] { return false; };
  base::Duration first_hold{};
  // Such connections are closed, so that gRPC's clients treat the server as one that is down.
  bool refuses_http2 = false;
  // Beyond the limits, a few more connections may each GET a path that begins with one of these.
  std::vector<std::string> probe_paths;
};

class Server {
 public:
  // The server accepts calls when this returns. `registry` and `clock` must outlive it.
  // Errors: InvalidArgument for a malformed address, Unavailable for one that is in use or is not
  // an address of this machine. The text names the address.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const ServerOptions& options,
                                                       const Registry* registry,
                                                       const base::Clock* clock);
  // Lets connections wait in the kernel for a later server. Null if an address cannot be used.
  static std::shared_ptr<Acceptor> Reserve(const ServerOptions& options);
  // Calls Stop with a grace of 0.
  virtual ~Server() = default;

  // The port of each address, in the order of ServerOptions::addresses. 0 for a reserved one.
  virtual const std::vector<int>& ports() const = 0;

  // For metrics: what is in use now. Threads: any.
  struct Usage {
    int connections = 0;
    // The memory that counts towards ServerOptions::memory_bytes_max.
    size_t memory_bytes = 0;
  };
  virtual Usage usage() const = 0;

  // Tells clients to go elsewhere, and waits up to `patience` for the answers to their short calls.
  virtual void Drain(base::Duration patience) = 0;
  // Refuses new calls. After `grace`, ends the calls that are still open with Unavailable. Returns
  // when all handlers have ended. Idempotent.
  virtual void Stop(base::Duration grace) = 0;
};

}  // namespace rpc
