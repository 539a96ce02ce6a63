// SPDX-License-Identifier: Apache-2.0
//
// connection_runner.h: runs server connections whose client is the fuzzer, one after the other.
//
// Threads: one.

#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "rpc/net/loop.h"
#include "tests/fuzz/memory_socket.h"

namespace rpc {

// The pieces in which these bytes arrive. All but the last one have `piece_bytes` bytes. If that is
// 0, there is only one piece.
inline std::deque<std::string> Cut(std::string_view bytes, size_t piece_bytes) {
  // Each piece costs a turn of the loop, and more pieces find nothing new.
  constexpr size_t kPiecesMax = 8;
  std::deque<std::string> pieces;
  while (!bytes.empty()) {
    const bool last = piece_bytes == 0 || pieces.size() == kPiecesMax - 1;
    pieces.emplace_back(bytes.substr(0, last ? bytes.size() : piece_bytes));
    bytes.remove_prefix(pieces.back().size());
  }
  return pieces;
}

class ConnectionRunner {
 public:
  using Ended = std::function<void(Loop::Participant*)>;
  // Creates a connection, which must call `ended` when it has ended.
  using Start = std::function<void(Loop* loop, std::unique_ptr<Socket> socket, const Ended& ended)>;

  // Returns what the server has sent, when the connection and all its calls have ended.
  std::string Run(std::deque<std::string> pieces, const Start& start) {
    std::string sent;
    std::promise<void> ended;
    // Only the last step wakes this thread, because that takes longer than most inputs.
    loop_.Run([&] {
      start(&loop_, std::make_unique<MemorySocket>(std::move(pieces), &sent),
            [&](Loop::Participant* connection) {
              loop_.DestroyLater(std::unique_ptr<Loop::Participant>(connection));
              // In the first turn after this, the loop handles everything that the calls have
              // queued.
              loop_.Run([&] { loop_.Run([&] { ended.set_value(); }); });
            });
    });
    ended.get_future().wait();
    return sent;
  }

 private:
  const base::SystemClock clock_ = {};
  Loop loop_{"fuzzed", &clock_};
};

}  // namespace rpc
