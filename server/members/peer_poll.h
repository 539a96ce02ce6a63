// SPDX-License-Identifier: Apache-2.0
//
// peer_poll.h: one question that members ask each other. The request has the asker's id, and the
// answer is a short text. Both are protobuf's wrappers.
//
// Threads: any but the dialer's loop.
// Errors:  those of rpc::UnaryClient. An older release, and a member that has not opened its data
//          yet, answer Unimplemented.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "rpc/client/unary_client.h"
#include "rpc/handler.h"
#include "server/members/peer_transport.h"

namespace server {

class PeerPoll {
 public:
  // All must outlive the poll.
  struct Parts {
    const PeerTransport* peers = nullptr;
    rpc::Dialer* dialer = nullptr;
    rpc::Registry* registry = nullptr;
  };
  // Runs on the peers' loop, and must not block.
  using Answer = std::function<std::string(uint64_t asker)>;

  PeerPoll(const Parts& parts, std::string method, Answer answer);

  // Asks all at once, and takes at most a second.
  std::map<uint64_t, absl::StatusOr<std::string>> Ask(const std::set<uint64_t>& members);
  // Requires: the dialer's loop still runs. All calls fail afterwards.
  void Stop() { clients_.Disconnect(); }

 private:
  const PeerTransport* const peers_;
  const std::string method_;
  rpc::UnaryClients clients_;
};

}  // namespace server
