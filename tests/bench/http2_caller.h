// SPDX-License-Identifier: Apache-2.0
//
// http2_caller.h: an HTTP/2 connection for gRPC calls with prepared requests.
//
// It needs little CPU time, so that it does not slow down the measured server. It speaks h2c with
// prior knowledge, or TLS, and does without protobuf.
//
// Threads: one.
// Errors:  reported to the `done` of each call. If the connection breaks, all its calls fail.

#pragma once

#include <nghttp2/nghttp2.h>
#include <openssl/ssl.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/status/statusor.h"

namespace bench {

// gRPC sends this many bytes before each message.
inline constexpr size_t kPrefixBytes = 5;

struct CallResult {
  // The grpc-status in the trailers, or -1 if there was none.
  int grpc_status = -1;
  // The size of the response without its prefix.
  size_t message_bytes = 0;
  // Its first bytes. Valid only during the call of `done`.
  std::string_view head;
};

// From now on, connections use TLS with the files ca.pem, cert.pem and key.pem in `directory`.
void UseTls(const std::string& directory);

// Adds the prefix.
std::string Framed(const std::string& message);

class Http2Caller {
 public:
  // `endpoint` is host:port with an IPv4 address. Each call has the token, unless that is empty.
  // `done` is called at the end of each call.
  using Done = std::function<void(uint32_t caller, const CallResult& result)>;
  // For calls that were begun with Open: called for each message of the response.
  using OnMessage = std::function<void(uint32_t caller, std::string_view message)>;
  static absl::StatusOr<std::unique_ptr<Http2Caller>> Connect(const std::string& endpoint,
                                                              std::string token, Done done,
                                                              OnMessage on_message);
  ~Http2Caller();

  // Starts a call. `path` must outlive it. A caller number can have only one call at a time.
  void Call(const std::string& path, uint32_t caller, std::string framed_request);
  // Starts a call that stays open for more requests. Returns its number.
  int32_t Open(const std::string& path, uint32_t caller, std::string framed_request);
  void Send(int32_t call, std::string framed_request);

  // These read and write without blocking. They return false if the connection is broken.
  bool OnReadable();
  bool Flush();
  bool wants_writable() const { return sent_ < outgoing_.size(); }

  int descriptor() const { return descriptor_; }

 private:
  struct Stream {
    uint32_t caller = 0;
    std::string request;
    size_t request_sent = 0;
    size_t response_bytes = 0;
    int grpc_status = -1;
    bool stays_open = false;
    // The part of the next message that has come.
    std::string response;
    std::array<char, 64> head;
  };

  Http2Caller(int descriptor, std::string authority, std::string token, Done done,
              OnMessage on_message);
  int32_t Start(const std::string& path, Stream stream);
  // Like the system calls.
  ssize_t Read(void* bytes, size_t length);
  ssize_t Write(const void* bytes, size_t length);
  Stream* StreamOf(int32_t id);
  void TakeMessages(Stream* stream) const;
  static nghttp2_session_callbacks* Callbacks();

  static ssize_t ReadRequest(nghttp2_session* session, int32_t id, uint8_t* buffer, size_t length,
                             uint32_t* data_flags, nghttp2_data_source* source, void* self);
  static int OnHeader(nghttp2_session* session, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_length, const uint8_t* value, size_t value_length, uint8_t flags,
                      void* self);
  static int OnData(nghttp2_session* session, uint8_t flags, int32_t id, const uint8_t* bytes,
                    size_t length, void* self);
  static int OnStreamClose(nghttp2_session* session, int32_t id, uint32_t error_code, void* self);

  const int descriptor_;
  const std::string authority_;
  const std::string token_;
  const Done done_;
  const OnMessage on_message_;
  // Null without TLS.
  SSL* tls_ = nullptr;
  nghttp2_session* session_ = nullptr;
  std::unordered_map<int32_t, Stream> streams_;
  std::string outgoing_;
  size_t sent_ = 0;
};

}  // namespace bench
