// SPDX-License-Identifier: Apache-2.0
//
// server_connection.h: the connection of one client.
//
// Threads: the loop's.

#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "rpc/http/http2_connection.h"
#include "rpc/http/http2_limits.h"
#include "rpc/server/server_stream.h"

namespace rpc {

class ServerConnection final : public Http2Connection, private StreamConnection {
 public:
  // `server` and `address` must outlive the connection. `ended` is called once. `account` and
  // `newcomers` may be null.
  ServerConnection(ServerState* server, const ServerAddress* address, Loop* loop,
                   std::unique_ptr<Socket> socket, std::shared_ptr<MemoryAccount> account,
                   std::function<void(ServerConnection*)> ended, Newcomers* newcomers = nullptr);

  // Accepts no more calls, and ends the connection when the open ones have ended.
  void Drain();
  // After Drain: false until no more calls can come, and the short ones have their answers.
  bool IsQuiet();
  // Ends all calls with Unavailable.
  void EndCalls();

  const std::string& peer() const override { return peer_; }
  const std::shared_ptr<MemoryAccount>& account() const override {
    return Http2Connection::account();
  }

 private:
  // The functions of StreamConnection.
  Http2Session& session() override { return Http2Connection::session(); }
  Loop& loop() override { return Http2Connection::loop(); }
  std::shared_ptr<const Certificate> certificate() const override { return socket().certificate(); }
  void SendSoon(int32_t stream) override;
  void SendAway(int32_t stream, base::TimePoint hold_until) override;
  const ServerAddress& address() const override { return address_; }
  void ServeHttp(int32_t stream, HttpRequest request, bool ended) override;

  // The functions of Http2Session::Owner.
  Http2Stream* NewStream(int32_t id) override;
  void OnPing() override;
  void OnPingAck() override;
  void OnSettings() override;
  void OnEmptyData() override;
  void OnMessageSent() override;
  void OnResetSent(uint32_t error_code) override;

  // The functions of Http2Connection.
  void OnReceived(size_t bytes) override;
  void OnSent() override;
  void OnEnded() override { ended_(this); }

  void Limit(bool within, std::string_view why);
  void RefuseCalls();

  ServerState& server_;
  const ServerAddress& address_;
  const std::string peer_;
  const std::function<void(ServerConnection*)> ended_;
  Http2Limits limits_;
  uint64_t content_bytes_ = 0;
  // Streams whose calls have asked to send in this turn.
  std::vector<int32_t> sending_;
  bool draining_ = false;
  // The time at which later requests are refused, if the client has not answered the ping of Drain
  // before.
  Loop::Timer drained_;
};

}  // namespace rpc
