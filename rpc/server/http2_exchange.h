// SPDX-License-Identifier: Apache-2.0
//
// http2_exchange.h: one plain HTTP request over HTTP/2.
//
// With TLS, most HTTP clients choose HTTP/2, so this serves the same handlers as
// http1_connection.h.
//
// Source: RFC 9113, section 8. Threads: the loop's.

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rpc/http/byte_queue.h"
#include "rpc/http/http_exchange.h"
#include "rpc/server/server_stream.h"

namespace rpc {

class Http2Exchange final : public ServerStream, private ServedExchange::Output {
 public:
  // Takes over the stream `id` of the connection, and exists until the stream closes.
  static void Start(const ServerState& server, StreamConnection* connection, int32_t id,
                    HttpRequest request, bool ended, const HttpHandler& handler);

 private:
  Http2Exchange(const ServerState& server, StreamConnection* connection, int32_t id);
  ~Http2Exchange() = default;

  // The functions of ServerStream.
  void OnUnsent() override;
  void OnServerStop() override;

  // The functions of Http2Stream.
  void OnHeader(std::string_view, std::string_view) override {}
  void OnHeadersEnd(bool ended) override;
  void OnData(std::string_view bytes) override;
  void OnEnd() override;
  void OnClose(uint32_t error_code) override;
  Body NextBody(size_t bytes_max) override;
  void TakeBody(size_t bytes, std::string* out) override;
  std::vector<Http2Field> Trailers() override { return {}; }

  // The functions of ServedExchange::Output.
  void SendHead(int status, const HttpFields& fields, std::optional<size_t> length) override;
  void SendBody(std::string piece) override;
  void EndResponse(bool complete) override;

  void RefuseBody();
  void Cancel();

  const ServerState& server_;
  StreamConnection& connection_;
  const int32_t id_;
  // Null after the request was refused.
  std::shared_ptr<ServedExchange> exchange_;
  size_t body_bytes_max_ = 0;
  size_t received_bytes_ = 0;
  bool head_sent_ = false;
  bool complete_ = false;
  // The part of the body that the session has not taken yet.
  ByteQueue body_;
  // Ends the stream if the client does not read.
  Loop::Timer unread_timer_;
  // Ends the stream if after some time the request is not complete and the response has not begun.
  Loop::Timer request_timer_;
};

}  // namespace rpc
