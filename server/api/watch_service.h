// SPDX-License-Identifier: Apache-2.0
//
// watch_service.h: etcdserverpb.Watch, streams of requests and responses over the watch hub.
//
// Threads: Register before the transport starts; EndStreamsWithoutLeader on any.

#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/status.h"
#include "rpc/handler.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "store/watch/watch_hub.h"

namespace server {

class WatchService {
 public:
  // All must outlive this object and all its streams.
  WatchService(const Gate* gate, const State* state, store::WatchHub* hub)
      : gate_(gate), state_(state), hub_(hub) {}

  void Register(MethodRegistry* registry);

  // Ends the streams of clients that require a leader ("hasleader") if there is none
  // (Gate::LeaderIsGone). Must be called several times per election timeout.
  void EndStreamsWithoutLeader();

 private:
  std::unique_ptr<rpc::StreamHandler> Open(std::shared_ptr<rpc::Stream> stream);

  absl::Status CheckNotFenced() const;

  const Gate* const gate_;
  const State* const state_;
  store::WatchHub* const hub_;
  std::mutex mutex_;
  // The streams of clients that require a leader. Some may have ended. Guarded by mutex_.
  std::vector<std::weak_ptr<rpc::Stream>> want_leader_;
};

}  // namespace server
