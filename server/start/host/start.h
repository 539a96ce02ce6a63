// SPDX-License-Identifier: Apache-2.0
//
// start.h: runs the starter on this host until the server can open its data, or says what it would
// do (--dry-run).
//
// Threads: one, which it may block for long.
// Errors:  Cancelled; InvalidArgument for wrong flags; FailedPrecondition if the start is refused;
//          those of the disk and of the peer port.

#pragma once

#include <functional>
#include <memory>
#include <ostream>
#include <string>

#include "absl/status/statusor.h"
#include "server/start/decision.h"
#include "server/start/host/local_host.h"

namespace server::start {

struct Started {
  bool is_standby = false;
  Notes notes;
  // See TakeOverDirectory.
  std::shared_ptr<void> etcd_lock;
};

// `observe` gets each decision before it is carried out.
absl::StatusOr<Started> RunStart(const Surroundings& around,
                                 const std::function<void(const Decision&)>& observe);

absl::Status DescribeStart(const Surroundings& around, std::ostream* out);

std::string LogLineOf(const Decision& decision);

}  // namespace server::start
