// SPDX-License-Identifier: Apache-2.0
//
// announcer.h: writes this member's name and client URLs to the Raft log, and then reports that the
// member is ready.
//
// Threads: one of its own, which ends after the report.

#pragma once

#include <functional>
#include <utility>

#include "base/worker.h"
#include "server/parts/client_calls.h"
#include "server/parts/feature.h"
#include "server/parts/local_member.h"
#include "server/parts/services.h"

namespace server {

class Announcer {
 public:
  // All must outlive this object. `ready` may be empty.
  Announcer(LocalMember* member, ClientCalls* calls, Services* services, const Features* features,
            std::function<void()> ready)
      : member_(member),
        calls_(calls),
        services_(services),
        features_(features),
        ready_(std::move(ready)) {}

  void Start();
  void Stop() { worker_.Stop(); }
  // Requires: the node has stopped.
  void Join() { worker_.Join(); }

 private:
  // Both return false after Stop.
  bool PublishAttributes();
  bool WaitUntilVoting();
  void ReportReady();

  LocalMember* const member_;
  ClientCalls* const calls_;
  Services* const services_;
  const Features* const features_;
  const std::function<void()> ready_;
  base::Worker worker_;
};

}  // namespace server
