// SPDX-License-Identifier: Apache-2.0
//
// planned_write.h: put and del as a plan, because etcd's requests have no message, proposal or
// bypass.
//
// Threads: the main thread.

#pragma once

#include "client/ctl/command.h"
#include "client/ctl/configuration/past.h"

namespace client {

bool NeedsPlan(const Arguments& arguments);

// Both return the exit code.
Exit PutByPlan(const Command& command, const etcdserverpb::PutRequest& put);
Exit DeleteByPlan(const Command& command, const etcdserverpb::DeleteRangeRequest& request);

// The present keys of a range, for a Plan.
absl::StatusOr<KeysAtMoment> ReadTargets(const Client& client,
                                         const etcdserverpb::RangeRequest& range);

}  // namespace client
