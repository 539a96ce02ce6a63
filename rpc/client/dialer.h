// SPDX-License-Identifier: Apache-2.0
//
// dialer.h: opens connections to other servers, and has the loop to which they belong.
//
// Threads: each function says who may call it.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "rpc/net/loop.h"
#include "rpc/net/socket.h"
#include "rpc/tls/tls.h"

namespace rpc {

class Dialer {
 public:
  using Done = std::function<void(absl::StatusOr<std::unique_ptr<Socket>>)>;

  // `name`: at most 15 characters, for the loop's thread. `clock` must outlive the dialer. `tls` is
  // for addresses that begin with "https://".
  Dialer(const std::string& name, const base::Clock* clock,
         std::shared_ptr<TlsContext> tls = nullptr);
  // Drops the attempts that are not complete. All connections must have ended.
  ~Dialer();
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;

  Loop& loop() { return loop_; }

  // Connects to "host:port" or "unix:path", or with TLS to "https://host:port" or
  // "https://unix:path", and calls `done` on the loop's thread. Tries all addresses of the host,
  // each for at most `timeout`. Errors: Unavailable, with the address and the reason. Threads: the
  // loop's. The socket must stay on that thread, and must not outlive the dialer.
  //
  // A server may refuse a certificate because of the source address that the kernel chose. So after
  // a refusal, connections to that server come from TlsOptions::own_address, if that is possible.
  void Connect(const std::string& address, base::Duration timeout, Done done);

 private:
  const std::shared_ptr<TlsContext> tls_;
  // The attempts to connect. Only the loop's thread uses them.
  std::map<Loop::Participant*, std::unique_ptr<Loop::Participant>> attempts_;
  // The servers that have refused the kernel's source. Only the loop's thread uses this set.
  std::set<std::string> refused_by_;
  Loop loop_;
};

}  // namespace rpc
