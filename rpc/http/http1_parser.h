// SPDX-License-Identifier: Apache-2.0
//
// http1_parser.h: reads one HTTP/1 request. It wraps Boost.Beast, and is the only file that
// includes it.
//
// Source: RFC 9112. Threads: one at a time.

#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "rpc/http_handler.h"
#include "rpc/size_limit.h"

namespace rpc {

class Http1Parser {
 public:
  struct Head {
    HttpRequest request;
    // The connection can serve another request afterwards.
    bool keep_alive = true;
    bool is_http10 = false;
  };
  struct Callbacks {
    std::function<void(Head head)> on_head;
    std::function<void(std::string_view piece)> on_body;
    std::function<void()> on_end;
  };

  // The status of a text that is not a request of HTTP/1. As in etcd, it gets no response.
  static constexpr int kNotHttp = -1;
  static constexpr size_t kFieldsMax = 1000;
  // The limit on the header of a chunk, and on the trailers after the last one.
  static constexpr size_t kChunkHeaderBytesMax = 16 << 10;

  struct Refusal {
    // An HTTP status or kNotHttp. 0 if nothing is refused.
    int status = 0;
    std::string text;
  };

  // `larger_limits` may be null.
  Http1Parser(size_t header_bytes_max, size_t body_bytes_max, const LargerLimits* larger_limits,
              Callbacks callbacks);
  ~Http1Parser();

  // Returns how many of the bytes were used. The caller must pass the others again, followed by
  // newer ones. If the request is invalid, *refusal is set, and the connection must be closed
  // after the response.
  size_t Put(std::string_view bytes, Refusal* refusal);
  bool done() const;

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace rpc
