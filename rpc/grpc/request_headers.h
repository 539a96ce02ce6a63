// SPDX-License-Identifier: Apache-2.0
//
// request_headers.h: reads and checks the HTTP/2 headers of a gRPC request.
//
// Source: the gRPC protocol document, "gRPC over HTTP2". The codes and texts of errors are those of
//         grpc-go's server, which is etcd's.
//
// Threads: one at a time. Const functions: any, once all headers have been added.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "base/time.h"
#include "rpc/http_handler.h"

namespace rpc {

class RequestHeaders {
 public:
  // The limit on all names and values, plus 32 bytes for each field, as in HTTP/2's settings.
  static constexpr size_t kBytesMax = 64 << 10;

  // Why a request is refused.
  struct Refusal {
    std::string_view http_status;
    absl::Status status;
  };

  // `now`: when the request came.
  void Add(std::string_view name, std::string_view value, base::TimePoint now);
  // Call it after all headers. Empty if the request is valid.
  std::optional<Refusal> Check(base::TimePoint now) const;

  bool too_large() const { return bytes_ > kBytesMax; }
  size_t memory_bytes() const { return text_.capacity() + metadata_.size() * 2 * sizeof(Part); }
  // The content type is one of gRPC.
  bool is_grpc() const;
  // For requests that are not of gRPC. Leaves out some fields that no handler needs, such as
  // "content-length".
  HttpRequest ToHttpRequest() const;

  // "/package.Service/Method".
  std::string_view path() const { return At(path_); }
  // kForever if the client has set none.
  base::TimePoint deadline() const { return deadline_; }
  // Empty if messages are not compressed.
  std::string_view encoding() const { return At(encoding_); }
  // The first metadata value with this name. The headers that HTTP/2 and gRPC use themselves are
  // not metadata.
  std::optional<std::string_view> Metadata(std::string_view name) const;

 private:
  // A part of text_.
  struct Part {
    uint32_t begin = 0;
    uint32_t size = 0;
  };

  Part Keep(std::string_view text);
  std::string_view At(Part part) const {
    return std::string_view(text_).substr(part.begin, part.size);
  }
  void AddTimeout(std::string_view value, base::TimePoint now);
  void AddMetadata(std::string_view name, std::string_view value);

  // All headers that are kept, in one string, so that a request needs only one allocation.
  std::string text_;
  Part http_method_;
  Part path_;
  Part authority_;
  Part content_type_;
  Part encoding_;
  Part timeout_;
  size_t bytes_ = 0;
  base::TimePoint deadline_ = base::kForever;
  absl::InlinedVector<std::pair<Part, Part>, 4> metadata_;
  // The first malformed header.
  std::optional<Refusal> malformed_;
};

}  // namespace rpc
