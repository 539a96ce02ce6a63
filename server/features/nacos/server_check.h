// SPDX-License-Identifier: Apache-2.0
//
// server_check.h: the first call on a connection, by which a client decides whether to use it.
//
// It succeeds only if a quorum answers. Java's clients 2.3 and 2.4 use their lists of instances
// while they find no server. Once they have a new connection, they fail until they have subscribed
// on it.

#pragma once

#include "server/features/nacos/grpc_routes.h"
#include "server/replica/gate.h"

namespace nacos {

// `gate` must outlive the routes.
void AddServerCheck(const server::Gate* gate, GrpcRoutes* routes);

}  // namespace nacos
