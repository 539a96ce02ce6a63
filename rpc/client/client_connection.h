// SPDX-License-Identifier: Apache-2.0
//
// client_connection.h: a connection to another server, and the answer to one call on it.
//
// Threads: the loop's.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "base/time.h"
#include "rpc/http/http2_connection.h"

namespace rpc {

class ClientConnection final : public Http2Connection {
 public:
  struct Keepalive {
    base::Duration time = std::chrono::seconds(2);
    base::Duration timeout = std::chrono::seconds(3);
  };
  // `ended` is called once, when the connection has ended.
  ClientConnection(Loop* loop, std::unique_ptr<Socket> socket, const Keepalive& keepalive,
                   std::function<void(ClientConnection*)> ended);

  // Begins a call. `authority` is the address that was dialed. `stream` sends its messages. Returns
  // its ID, or -1 if the connection takes no more calls. `deadline` may be kForever.
  int32_t Call(const std::string& method, const std::string& authority,
               const std::map<std::string, std::string>& metadata, base::TimePoint deadline,
               Http2Stream* stream);
  // Must be called when the stream has something to send again.
  void Resume(int32_t id);
  void Cancel(int32_t id);
  // Called with the time from each ping to its answer.
  void set_on_round_trip(std::function<void(base::Duration)> on_round_trip) {
    on_round_trip_ = std::move(on_round_trip);
  }
  // Why TLS has ended the connection. Empty if it did not.
  std::string why_closed() const { return socket().why_closed(); }
  // False if the other side accepts no more calls.
  bool usable() const { return open() && !goaway_; }

 private:
  void OnPingAck() override {
    if (on_round_trip_) on_round_trip_(loop().now() - pinged_at());
  }
  void OnGoaway() override { goaway_ = true; }
  void OnEnded() override { ended_(this); }

  const std::function<void(ClientConnection*)> ended_;
  std::function<void(base::Duration)> on_round_trip_;
  bool goaway_ = false;
};

// Owns connections until they have ended.
class ClientConnections {
 public:
  explicit ClientConnections(Loop* loop) : loop_(*loop) {}
  // `ended` is called when the connection ends. The pointer is valid until then.
  ClientConnection* Add(std::unique_ptr<Socket> socket,
                        const ClientConnection::Keepalive& keepalive,
                        std::function<void(ClientConnection*)> ended);
  // Ends all connections at once.
  void EndAll();

 private:
  Loop& loop_;
  std::map<ClientConnection*, std::unique_ptr<ClientConnection>> connections_;
};

// Collects the headers and trailers of a response.
class ResponseStatus {
 public:
  void Add(std::string_view name, std::string_view value);
  bool is_grpc() const { return has_grpc_type_ && http_status_ == "200"; }
  // The status of the call when its stream has closed with this HTTP/2 error code. `why_closed`:
  // that of the connection.
  absl::Status Get(uint32_t error_code, const std::string& why_closed) const;

 private:
  bool has_grpc_type_ = false;
  std::string http_status_;
  std::optional<std::string> code_;
  std::string message_;
};

}  // namespace rpc
