// SPDX-License-Identifier: Apache-2.0
//
// admin.h: the HTTP routes that Nacos's tools and scripts use, and its client libraries do not:
// lists, history, export and import, and namespaces.

#pragma once

#include "server/features/nacos/http_routes.h"

namespace nacos {

void AddAdminRoutes(HttpRoutes* routes);

}  // namespace nacos
