// SPDX-License-Identifier: Apache-2.0
//
// http2_request_rules.h: finds a malformed request (RFC 9113, section 8).
//
// nghttp2 can check these rules too, but has no exception for the authority of a gRPC call. etcd's
// Go client 3.5.0 sends "#initially=[...]" there, and older grpc-go the path of a socket file.

#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace rpc {

// Each function returns false if the request is malformed, and from then on.
class Http2RequestRules {
 public:
  bool AddField(std::string_view name, std::string_view value);
  // `ended`: the client sends nothing more.
  bool EndFields(bool ended);
  bool AddData(uint64_t bytes, bool ended);

 private:
  enum Field : uint8_t {
    kMethod = 1,
    kScheme = 2,
    kPath = 4,
    kAuthority = 8,
    kHost = 16,
    kRegular = 32
  };

  bool Require(bool holds) { return is_valid_ &= holds; }
  bool IsFirst(Field field);
  bool TakeAuthority(Field field, std::string_view value);
  bool TakePseudoField(std::string_view name, std::string_view value);
  bool TakeRegularField(std::string_view name, std::string_view value);

  // What content-length still promises.
  std::optional<uint64_t> missing_bytes_;
  unsigned seen_ = 0;
  bool is_valid_ = true;
  bool has_head_ = false;
  bool is_grpc_ = false;
  bool is_connect_ = false;
  bool has_odd_authority_ = false;
};

}  // namespace rpc
