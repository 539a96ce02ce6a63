// SPDX-License-Identifier: Apache-2.0
//
// message_reader.h: joins the pieces of an HTTP/2 body into gRPC messages.
//
// A message has a prefix of 5 bytes: a flag for compression, and the length in big endian. gzip is
// understood. Pieces may be cut anywhere.
//
// Threads: one at a time.
// Errors:  the codes and texts of grpc-go's server. After an error, the reader must not be used.

#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace rpc {

inline constexpr size_t kMessagePrefixBytes = 5;

// Appends the prefix of an uncompressed message.
void AppendMessagePrefix(size_t length, std::string* out);

// ResourceExhausted, with the text that the clients of grpc-go know.
absl::Status MessageTooLarge(size_t bytes, size_t bytes_max);

class MessageReader {
 public:
  // A longer message, compressed or not, is an error.
  explicit MessageReader(size_t bytes_max) : bytes_max_(bytes_max) {}
  // Requires: Add was not called yet.
  void set_bytes_max(size_t bytes_max) { bytes_max_ = bytes_max; }

  // `encoding` is the value of the header "grpc-encoding".
  // Errors: Unimplemented if it is not known.
  absl::Status SetEncoding(std::string_view encoding);

  // Calls `take` for each message that is complete. Nothing is allocated for a message before its
  // bytes have come.
  absl::Status Add(std::string_view piece, const std::function<void(std::string)>& take);

  // Errors: Internal if the last message is incomplete.
  absl::Status End() const;

  // The length of the message that has begun, without its prefix. 0 if none has.
  size_t expected_bytes() const { return in_message_ ? length_ : 0; }
  size_t memory_bytes() const { return pending_.capacity(); }
  // Frees an incomplete message. The reader must not get more pieces.
  void Drop() { std::string().swap(pending_); }

 private:
  // Makes room for `more` bytes, but not for more than the message has.
  void Reserve(size_t more);
  // Reads the prefix, of which all bytes are in pending_.
  absl::Status Begin();
  absl::Status Finish(const std::function<void(std::string)>& take);

  size_t bytes_max_;
  bool gzip_ = false;
  // The prefix or the message that has come so far.
  std::string pending_;
  bool in_message_ = false;
  bool compressed_ = false;
  size_t length_ = 0;
  // What the messages of the current piece have grown to, if they have grown very much.
  size_t inflated_bytes_ = 0;
};

}  // namespace rpc
