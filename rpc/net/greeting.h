// SPDX-License-Identifier: Apache-2.0
//
// greeting.h: finds out which protocol a new connection speaks.
//
// One port serves HTTP/2 and HTTP/1.1, with or without TLS. With TLS, the client can choose the
// protocol in the handshake (ALPN). If it does not, or without TLS, the first bytes show the
// protocol.
//
// Threads: the loop's.

#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/time.h"
#include "rpc/net/loop.h"
#include "rpc/net/newcomers.h"
#include "rpc/net/socket.h"

namespace rpc {

enum class Protocol { kUnknown, kHttp1, kHttp2, kNone };

// kUnknown if more bytes are needed, kNone if it is neither of the two.
Protocol ProtocolOf(std::string_view first_bytes);

class Greeting final : public Loop::Participant {
 public:
  // `socket` is null if the client has disconnected, was silent for too long, or speaks another
  // protocol. `bytes` have been read already.
  using Done = std::function<void(Greeting* greeting, std::unique_ptr<Socket> socket,
                                  std::string bytes, Protocol protocol)>;

  // Gets the number of bytes that the client has sent so far. Returns false to give up.
  using MayReceive = std::function<bool(size_t bytes)>;

  // `done` is called once. The greeting must then be destroyed when the turn is over.
  // `endpoint` names the port in the log, and must outlive the greeting.
  Greeting(Loop* loop, Newcomers* newcomers, std::unique_ptr<Socket> socket,
           std::string_view endpoint, base::Duration timeout, MayReceive may_receive, Done done);

  // Gives up at once.
  void End() { Finish(Protocol::kNone); }

  base::TimePoint began_at() const { return began_at_; }
  // Requires: `done` was not called yet.
  std::string peer() const { return PeerOf(socket_->descriptor()); }

 private:
  void OnReady(uint32_t events) override;
  void Finish(Protocol protocol);

  const base::TimePoint began_at_;
  Newcomers& newcomers_;
  std::unique_ptr<Socket> socket_;
  const std::string_view endpoint_;
  const MayReceive may_receive_;
  const Done done_;
  size_t received_bytes_ = 0;
  std::string bytes_;
  Loop::Timer timer_;
};

}  // namespace rpc
