// SPDX-License-Identifier: Apache-2.0
//
// memory_socket.h: a connection whose other end is the fuzzer.
//
// Threads: the thread of the loop only.

#pragma once

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "rpc/net/socket.h"

namespace rpc {

class MemorySocket final : public Socket {
 public:
  // Each read returns one piece. The other end reads all responses, which are appended to *sent,
  // and then closes the connection.
  MemorySocket(std::deque<std::string> pieces, std::string* sent)
      : pieces_(std::move(pieces)), sent_(*sent), always_ready_(eventfd(1, EFD_CLOEXEC)) {}
  ~MemorySocket() override { close(always_ready_); }

  Result Read(char* buffer, size_t size) override {
    if (pieces_.empty()) {
      // A response needs at most three turns of the loop.
      constexpr int kQuietReadsMax = 8;
      return {++quiet_reads_ > kQuietReadsMax ? Outcome::kClosed : Outcome::kWait};
    }
    std::string& piece = pieces_.front();
    const size_t bytes = std::min(size, piece.size());
    std::memcpy(buffer, piece.data(), bytes);
    piece.erase(0, bytes);
    if (piece.empty()) pieces_.pop_front();
    return {bytes > 0 ? Outcome::kDone : Outcome::kWait, bytes};
  }
  // Accepts only a part of the bytes, like a slow connection.
  Result Write(std::string_view bytes) override {
    constexpr size_t kBytesMax = 1000;
    quiet_reads_ = 0;
    sent_ += bytes.substr(0, kBytesMax);
    return {Outcome::kDone, std::min(bytes.size(), kBytesMax)};
  }
  void EndWrite() override {}
  int descriptor() const override { return always_ready_; }

 private:
  std::deque<std::string> pieces_;
  std::string& sent_;
  int quiet_reads_ = 0;
  // epoll reports this descriptor as readable and writable at all times.
  const int always_ready_;
};

}  // namespace rpc
