// SPDX-License-Identifier: Apache-2.0
//
// byte_queue.h: bytes that wait to be sent. Large pieces are never copied, and each is freed as
// soon as it is sent.
//
// Threads: one at a time.

#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>
#include <utility>

namespace rpc {

class ByteQueue {
 public:
  void Add(std::string piece) {
    if (piece.empty()) return;
    bytes_ += piece.size();
    if (!pieces_.empty() && pieces_.back().size() + piece.size() <= kJoinedBytesMax) {
      pieces_.back() += piece;
    } else {
      pieces_.push_back(std::move(piece));
    }
  }

  size_t bytes() const { return bytes_; }
  // The next bytes. Requires: there are some.
  std::string_view front() const { return std::string_view(pieces_.front()).substr(sent_); }
  // Requires: bytes <= front().size().
  void Remove(size_t bytes) {
    bytes_ -= bytes;
    sent_ += bytes;
    if (sent_ < pieces_.front().size()) return;
    pieces_.pop_front();
    sent_ = 0;
  }

 private:
  // Small pieces are joined, so that one write sends them all.
  static constexpr size_t kJoinedBytesMax = 64 << 10;

  std::list<std::string> pieces_;
  // How much of the first piece has been sent.
  size_t sent_ = 0;
  size_t bytes_ = 0;
};

}  // namespace rpc
