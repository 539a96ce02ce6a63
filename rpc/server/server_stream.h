// SPDX-License-Identifier: Apache-2.0
//
// server_stream.h: the interfaces between a server's connections and their streams.
//
// A stream is a gRPC call (server_call.h) or a plain HTTP request (http2_exchange.h).
//
// Threads: the loop's, except for ServerState.

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/time.h"
#include "rpc/http/http2_session.h"
#include "rpc/http_handler.h"
#include "rpc/net/loop.h"
#include "rpc/server/server.h"
#include "rpc/server/waiting_room.h"

namespace rpc {

// The data that all connections and calls of a server share.
struct ServerState {
  const ServerOptions options;
  const Registry& registry;
  // Calls that exist, because their stream is open or their handler has not ended.
  std::atomic<size_t> calls = 0;
  ExpectedReturns returns;
};

class ServerStream : public Http2Stream {
 public:
  // Called at the end of the turn if the client has not taken everything.
  virtual void OnUnsent() = 0;
  // The server stops, so the stream must end.
  virtual void OnServerStop() = 0;
  // True if a handler works on an answer that should come soon.
  virtual bool IsAnswering() const { return false; }

 protected:
  ~ServerStream() = default;
};

// The connection of a stream, as the stream sees it.
class StreamConnection {
 public:
  virtual Http2Session& session() = 0;
  virtual Loop& loop() = 0;
  virtual const std::string& peer() const = 0;
  virtual std::shared_ptr<const Certificate> certificate() const = 0;
  // May be null.
  virtual const std::shared_ptr<MemoryAccount>& account() const = 0;
  // Must be called when the stream has something to send. ServerStream::OnUnsent is called at the
  // end of the turn.
  virtual void SendSoon(int32_t stream) = 0;

  // See Call::SendAway.
  virtual void SendAway(int32_t stream, base::TimePoint hold_until) = 0;

  // The address to which the client has connected.
  virtual const ServerAddress& address() const = 0;
  // Replaces the stream of a request that is not a gRPC call. `ended`: the request has no body.
  virtual void ServeHttp(int32_t stream, HttpRequest request, bool ended) = 0;

 protected:
  ~StreamConnection() = default;
};

// The additional time that a client has for this many bytes. A client that sends or receives more
// slowly is treated like one that has stopped.
inline base::Duration TimeOf(size_t bytes) {
  constexpr int64_t kBytesPerSecondMin = 256 << 10;
  return base::Duration(std::chrono::seconds(bytes)) / kBytesPerSecondMin;
}

}  // namespace rpc
