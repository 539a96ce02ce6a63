// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/message_queue.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "glog/logging.h"
#include "rpc/grpc/message_reader.h"

namespace rpc {

void MessageQueue::Add(Answer message) {
  const size_t bytes = message.bytes();
  Push({.pieces = message.TakePieces(), .held = message.held(), .stored = message.stored()}, bytes);
}

void MessageQueue::Add(SharedMessage message) {
  const size_t bytes = message.bytes();
  Push({.shared = std::move(message.pieces), .held = std::move(message.held)}, bytes);
}

void MessageQueue::Push(Message message, size_t bytes) {
  Message& added = messages_.emplace_back(std::move(message));
  AppendMessagePrefix(bytes, &added.prefix);
  added.bytes = added.prefix.size() + bytes;
  bytes_ += added.bytes;
  added.memory_bytes = sizeof(Message) + added.pieces.size() * sizeof(std::string) +
                       (added.held == nullptr ? added.bytes : 0);
  memory_bytes_ += added.memory_bytes;
}

void MessageQueue::Clear() {
  std::string promised;
  if (promised_ > 0) Take(&promised);
  messages_.clear();
  memory_bytes_ = 0;
  bytes_ = promised_ = promised.size();
  if (promised.empty()) return;
  messages_.emplace_back().prefix = std::move(promised);
}

size_t MessageQueue::Promise(size_t bytes_max) {
  promised_ = std::min(bytes_, bytes_max);
  return promised_;
}

size_t MessageQueue::Take(std::string* out) {
  size_t completed = 0;
  while (promised_ > 0) {
    const std::string_view next = NextPiece().substr(0, promised_);
    out->append(next);
    promised_ -= next.size();
    bytes_ -= next.size();
    completed += Advance(next.size());
  }
  return completed;
}

std::string_view MessageQueue::NextPiece() const {
  const Message& message = messages_.front();
  return std::string_view(message.current()).substr(message.offset);
}

size_t MessageQueue::Advance(size_t bytes) {
  Message& message = messages_.front();
  message.offset += bytes;
  // Empty pieces are skipped, so NextPiece is never empty.
  for (;;) {
    if (message.offset < message.current().size()) return 0;
    message.offset = 0;
    if (message.prefix_sent) {
      // Each piece is freed as soon as it is sent, not when the whole message is sent.
      if (message.shared.empty()) {
        // Assigning an empty string would keep the buffer.
        std::string().swap(message.pieces[message.piece]);
      } else {
        message.shared[message.piece].reset();
      }
      ++message.piece;
    }
    message.prefix_sent = true;
    if (message.piece == message.pieces.size() + message.shared.size()) break;
    if (message.stored != nullptr)
      message.stored->Load(message.piece, &message.pieces[message.piece]);
  }
  const size_t completed = message.bytes;
  memory_bytes_ -= message.memory_bytes;
  messages_.pop_front();
  return completed;
}

}  // namespace rpc
