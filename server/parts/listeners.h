// SPDX-License-Identifier: Apache-2.0
//
// listeners.h: the ports of a member: those for other members, and those for clients and metrics.
//
// Threads: Open and Close from the thread that starts and stops the server; the rest from any.

#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "base/time.h"
#include "rpc/handler.h"
#include "rpc/server/server.h"
#include "server/http/router.h"
#include "server/methods/method_registry.h"
#include "server/parts/feature.h"
#include "server/parts/local_member.h"

namespace server {

class Listeners {
 public:
  // Clients can connect while it exists, and are served after Open. It may be null.
  using Reserved = std::shared_ptr<rpc::Acceptor>;
  static Reserved Reserve(const Config& config, const TlsContexts& tls);

  // All arguments must outlive Close. Errors: those of rpc::Server::Start.
  absl::Status Open(LocalMember* member, const MethodRegistry* client_methods, const Router& router,
                    const Features& features, Reserved reserved);
  // See rpc::Server::Drain.
  void Drain(base::Duration patience);
  // Lets the calls of clients end for `grace`, and then stops the node of `member`.
  // `after_node` must end the calls that wait for something else.
  void Close(LocalMember* member, base::Duration grace, const std::function<void()>& after_node);

  // Null until both exist. The first one may receive requests before that.
  const rpc::Server* for_peers() const { return open_ ? for_peers_.get() : nullptr; }
  const rpc::Server* for_clients() const { return open_ ? for_clients_.get() : nullptr; }

 private:
  std::unique_ptr<rpc::Server> for_peers_;
  std::unique_ptr<rpc::Server> for_clients_;
  std::atomic<bool> open_{false};
};

}  // namespace server
