// SPDX-License-Identifier: Apache-2.0
//
// start.h: runs the starter on this host until the server can open its data.
//
// Threads: one, which it may block for long.
// Errors:  Cancelled; InvalidArgument for wrong flags; FailedPrecondition if the start is refused;
//          those of the disk and of the peer port.

#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/start/decision.h"
#include "server/start/host/local_host.h"

namespace server::start {

inline constexpr base::Duration kRoundPause = std::chrono::milliseconds(100);

struct Started {
  bool is_standby = false;
  Facts facts;
  // See TakeOverDirectory.
  std::shared_ptr<void> etcd_lock;
};

// Gets each decision before it is carried out. `users`: see LocalHost::users.
using Observe = std::function<void(const Decision& decision, const Facts& facts,
                                   const std::shared_ptr<const store::AuthView>& users)>;
absl::StatusOr<Started> RunStart(const Surroundings& around, const Observe& observe);

// Adds the advice to an error of Storage::Open. `facts` are those of the start.
absl::Status WithAdvice(const Surroundings& around, Facts facts, const absl::Status& opened);

void LogIgnoredFlags(const Facts& facts);
absl::Status ErrorOf(const Decision& refusal);
std::string LogLineOf(const Decision& decision);

}  // namespace server::start
