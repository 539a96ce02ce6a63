// SPDX-License-Identifier: Apache-2.0
//
// sender.h: encodes messages and gives them to the transport.
//
// Threads: any. The raft thread sends messages that need no disk write, the log thread the others.

#pragma once

#include <vector>

#include "raft/core/message.h"
#include "raft/node/ports.h"

namespace raft {

class Sender {
 public:
  explicit Sender(Transport* transport) : transport_(transport) {}

  void Send(std::vector<Envelope> envelopes);
  bool Reaches(NodeId peer) const { return transport_->Reaches(peer); }

 private:
  Transport* const transport_;
};

}  // namespace raft
