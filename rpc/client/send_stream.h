// SPDX-License-Identifier: Apache-2.0
//
// send_stream.h: one stream of byte strings to a peer. It reconnects by itself.
//
// Strings that are queued are sent together in one message (frames.h), which is cheaper. Strings
// are dropped while there is no connection, and when the queue is full. The sender must tolerate
// that, as Raft does.
//
// Threads: Send and connected may be called from any thread. OnChange runs on the dialer's loop and
//          must not block. The destructor must not run there.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/cord.h"
#include "base/time.h"
#include "rpc/client/dialer.h"

namespace rpc {

struct SendStreamOptions {
  // "host:port", in the order in which each attempt tries them. Not empty. Must not block.
  std::function<std::vector<std::string>()> addresses;
  std::string method;   // "/package.Service/Method", a stream method on the other side
  std::map<std::string, std::string> metadata;
  // Called at each attempt to connect, for metadata that may change. May be empty. Must not block.
  std::function<std::map<std::string, std::string>()> fresh_metadata;
  // The largest string does not count. So it is not dropped because of small ones, nor they because
  // of it.
  size_t queue_bytes_max = 64 << 20;
  // Strings are joined to messages of up to this size. A larger string is sent alone.
  size_t message_bytes_max = 1 << 20;
  // The pause before the next attempt to connect. It doubles with each failed attempt, up to
  // pause_max. After a successful connection it is pause_min again.
  base::Duration pause_min = std::chrono::milliseconds(50);
  base::Duration pause_max = std::chrono::seconds(1);
  // A silent connection is pinged after `keepalive_time` and closed `keepalive_timeout` later.
  base::Duration keepalive_time = std::chrono::seconds(2);
  base::Duration keepalive_timeout = std::chrono::seconds(3);
  // Called on the dialer's loop with the time from each ping to its answer. May be empty.
  std::function<void(base::Duration)> on_round_trip;
};

class SendStream {
 public:
  // Reports each change: connected and to which address, or disconnected and why. If a peer refuses
  // every attempt, each refusal is reported.
  using OnChange = std::function<void(bool connected, const std::string& detail)>;

  // Starts to connect. `dialer` must outlive the stream.
  SendStream(Dialer* dialer, SendStreamOptions options, OnChange on_change);
  // Drops all queued strings. OnChange is not called afterwards.
  ~SendStream();
  SendStream(const SendStream&) = delete;
  SendStream& operator=(const SendStream&) = delete;

  // Queues the string. Returns false if it was dropped instead. A queued string may still be lost.
  bool Send(absl::Cord bytes);

  bool connected() const;

  // Ends the pause before the next attempt to connect, because the peer has become reachable.
  void ConnectNow();

 private:
  class Impl;
  const std::shared_ptr<Impl> impl_;
};

}  // namespace rpc
