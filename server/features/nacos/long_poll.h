// SPDX-License-Identifier: Apache-2.0
//
// long_poll.h: a client of Nacos's HTTP API sends the md5 of its configurations, and waits until
// one of them differs.

#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/features/nacos/http_routes.h"
#include "server/features/nacos/listening.h"

namespace nacos {

// Reads a listen list. Each item is "dataId \2 group \2 md5 [\2 tenant] \1".
absl::StatusOr<std::vector<Interest>> InterestsIn(const std::string& probe);

Audience AudienceOf(const HttpRequest& request);

// An HttpRoutes::Handler.
void Poll(Listening* listening, const std::shared_ptr<HttpRequest>& request);

}  // namespace nacos
