// SPDX-License-Identifier: Apache-2.0

#include "raft/node/sender.h"

#include "raft/wire/codec.h"

namespace raft {

namespace {

// Only messages with commands wait behind other commands. Otherwise a busy leader would lose its
// leadership. An empty AppendEntries waits too, because it builds on the one before it.
bool IsUrgent(const Message& message) {
  return !std::holds_alternative<AppendEntries>(message) &&
         !std::holds_alternative<PublishForward>(message);
}

}  // namespace

void Sender::Send(std::vector<Envelope> envelopes) {
  for (Envelope& envelope : envelopes) {
    const NodeId to = envelope.to;
    const bool urgent = IsUrgent(envelope.message);
    transport_->Send(to, EncodeEnvelope(std::move(envelope)), urgent);
  }
}

}  // namespace raft
