// SPDX-License-Identifier: Apache-2.0
//
// planned_write.h: put and del as a plan, because etcd's requests have no message, proposal or
// bypass.
//
// Threads: the main thread.

#pragma once

#include "client/ctl/command.h"

namespace client {

bool NeedsPlan(const Arguments& arguments);

// Both return the exit code.
int PutByPlan(const Command& command, const etcdserverpb::PutRequest& put);
int DeleteByPlan(const Command& command, const etcdserverpb::DeleteRangeRequest& request);

}  // namespace client
