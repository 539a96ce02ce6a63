// SPDX-License-Identifier: Apache-2.0
//
// persistent.h: registers persistent instances. It also deregisters these, and the ephemeral
// instances that beat by HTTP.

#pragma once

#include <vector>

#include "common/nacos/instance.h"
#include "server/features/nacos/naming/writes.h"

namespace nacos {

void RegisterPersistent(const Client& client, const ServiceId& service, const Instance& instance,
                        const StatusDone& done);
// For persistent instances, and for those that beat.
void Deregister(const Client& client, const ServiceId& service,
                const std::vector<Instance>& instances, const StatusDone& done);

}  // namespace nacos
