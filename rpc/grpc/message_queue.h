// SPDX-License-Identifier: Apache-2.0
//
// message_queue.h: the gRPC messages that wait to be sent on one HTTP/2 stream.
//
// Threads: one at a time.

#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rpc/handler.h"

namespace rpc {

class MessageQueue {
 public:
  // `message` is sent uncompressed, after its prefix.
  void Add(Answer message);
  void Add(SharedMessage message);
  // Drops all messages, but keeps the bytes that Promise has returned.
  void Clear();

  // The bytes that wait, with their prefixes.
  size_t bytes() const { return bytes_; }
  // The memory of the messages, without the bytes of those that have `held`.
  size_t memory_bytes() const { return memory_bytes_; }
  // The size, with its prefix, of the message that is being sent or is the next one. 0 if there is
  // none.
  size_t front_bytes() const { return messages_.empty() ? 0 : messages_.front().bytes; }

  // Returns the number of bytes that the next frame can have, at most `bytes_max`. They stay in the
  // queue until Take.
  size_t Promise(size_t bytes_max);
  // Appends the promised bytes to *out. Returns the sizes of the messages that this completes, with
  // their prefixes.
  size_t Take(std::string* out);

 private:
  struct Message {
    // The prefix or the piece that has the next byte.
    const std::string& current() const {
      if (!prefix_sent) return prefix;
      return shared.empty() ? pieces[piece] : *shared[piece];
    }

    std::string prefix;
    // One of these two is empty.
    std::vector<std::string> pieces;
    SharedPieces shared;
    std::shared_ptr<const void> held;
    std::shared_ptr<const StoredPieces> stored;
    size_t bytes = 0;
    size_t memory_bytes = 0;
    // The place of the next byte. The prefix comes before piece 0.
    bool prefix_sent = false;
    size_t piece = 0;
    size_t offset = 0;
  };

  // Adds a message whose pieces have this size.
  void Push(Message message, size_t bytes);
  // The bytes that follow in the current piece of the first message.
  std::string_view NextPiece() const;
  // Returns the size of the first message if this completes it, else 0.
  size_t Advance(size_t bytes);

  // A list, because most streams have one message, and an empty std::deque allocates memory.
  std::list<Message> messages_;
  size_t bytes_ = 0;
  size_t memory_bytes_ = 0;
  size_t promised_ = 0;
};

}  // namespace rpc
