// SPDX-License-Identifier: Apache-2.0
//
// clock_exchange.h: asks the other members what their calendar clocks show, once a second.
//
// The method has an empty request and returns a google.protobuf.Timestamp. Members of the first
// release do not have it, so nothing is learned about them.
//
// Threads: AskIfDue from one; the others from any but the dialer's loop.

#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "absl/time/time.h"
#include "base/time.h"
#include "rpc/client/unary_client.h"
#include "rpc/handler.h"
#include "server/members/peer_transport.h"

namespace server {

class ClockExchange {
 public:
  // Runs on the dialer's loop.
  using OnTime = std::function<void(uint64_t member, absl::Time time)>;

  // Adds the method to `peer_registry`. `peers` and `dialer` must outlive this object.
  ClockExchange(const PeerTransport* peers, rpc::Dialer* dialer, rpc::Registry* peer_registry,
                OnTime on_time);

  void AskIfDue(base::TimePoint now);
  // Requires: the dialer's loop still runs. Nothing is asked afterwards.
  void Stop() { clients_.Disconnect(); }

 private:
  const PeerTransport* const peers_;
  const OnTime on_time_;
  std::map<uint64_t, base::TimePoint> due_;
  rpc::UnaryClients clients_;
};

}  // namespace server
