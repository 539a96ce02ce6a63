// SPDX-License-Identifier: Apache-2.0
//
// config_routes.h: the HTTP calls of Nacos's client libraries for configurations, and the log-in.

#pragma once

#include <chrono>

#include "server/features/nacos/http_routes.h"
#include "server/features/nacos/listening.h"

namespace nacos {

// `listening` must outlive the routes. Clients log in again before `token_ttl` has passed.
void AddConfigRoutes(Listening* listening, std::chrono::seconds token_ttl, HttpRoutes* routes);

}  // namespace nacos
