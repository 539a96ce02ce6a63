// SPDX-License-Identifier: Apache-2.0
//
// persistent.h: writes persistent instances.

#pragma once

#include "server/nacos/naming/instance.h"
#include "server/nacos/naming/writes.h"

namespace server::nacos {

void ChangePersistent(const Client& client, const ServiceId& service, const Instance& instance,
                      bool registers, const StatusDone& done);

}  // namespace server::nacos
