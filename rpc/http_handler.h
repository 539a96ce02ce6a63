// SPDX-License-Identifier: Apache-2.0
//
// http_handler.h: plain HTTP requests as handlers see them, over HTTP/1.1, HTTP/2 and WebSocket.
//
// An exchange is a stream (handler.h) of bytes. The body of the request arrives as messages, which
// may end at any byte. The messages that the handler writes are the body of the response.
//
// Threads: as in handler.h. Errors: Finish with an error after Begin cuts the body, so that the
//          client sees that it is incomplete. Finish without Begin answers with an empty body, and
//          with status 200 or 500.

#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rpc/handler.h"

namespace rpc {

// Names are lower case.
using HttpFields = std::vector<std::pair<std::string, std::string>>;

struct HttpRequest {
  std::string method;  // "GET"
  std::string path;    // "/health", not decoded
  std::string query;   // what follows the "?", not decoded
  HttpFields fields;
  // The request came over TLS.
  bool secure = false;
  // See Call::certificate.
  std::shared_ptr<const Certificate> certificate;
  // The request has opened a WebSocket. The client's messages are joined to a body. Each Write is
  // one message.
  bool websocket = false;

  // The first field with this name.
  std::optional<std::string_view> Find(std::string_view name) const {
    for (const auto& [known, value] : fields) {
      if (known == name) return value;
    }
    return std::nullopt;
  }
};

class HttpExchange : public Stream {
 public:
  virtual const HttpRequest& request() const = 0;
  // Sets the status and the fields of the response. Call it once, before Write. They are sent with
  // the first Write or with Finish. If `length` is given, the body must have that length. Otherwise
  // each Write is sent as one chunk.
  // A WebSocket is open when the handler returns, unless the handler has finished the exchange.
  // Then it is too late for a status and fields.
  virtual void Begin(int status, HttpFields fields, std::optional<size_t> length) = 0;
  // Like Answer::held, for the next Write. Keeps `held` until those bytes have been sent.
  virtual void Hold(std::shared_ptr<const void> held) = 0;
};

// Called once for each request, before its body comes.
using HttpHandler =
    std::function<std::unique_ptr<StreamHandler>(std::shared_ptr<HttpExchange> exchange)>;

}  // namespace rpc
