// SPDX-License-Identifier: Apache-2.0
//
// missing_streams.h: lets Python's client reconnect exactly once if its connection has no stream
// (docs/design/nacos.md).
//
// Threads: any.

#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "base/time.h"
#include "rpc/client_memory.h"

namespace nacos {

class MissingStreams {
 public:
  // A connection is identified by its memory account.
  using Connection = std::weak_ptr<rpc::MemoryAccount>;

  enum class State {
    // The client has opened the connection itself, so its stream follows.
    kOpening,
    kMustReconnect,
    kReconnects,
  };

  void NoteOpening(const Connection& connection, base::TimePoint now);
  // For a call without a stream. After kMustReconnect, the next calls get kReconnects for a while.
  State NoteCall(const Connection& connection, base::TimePoint now);

 private:
  struct Known {
    State state = State::kOpening;
    base::TimePoint until;
  };

  // Requires: mutex_ is held.
  void Remember(const Connection& connection, State state, base::TimePoint now);

  std::mutex mutex_;
  // Both are guarded by mutex_.
  std::map<Connection, Known, std::owner_less<>> known_;
  base::TimePoint sweep_at_;
};

}  // namespace nacos
