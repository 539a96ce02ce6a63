// SPDX-License-Identifier: Apache-2.0
//
// inspect_method.h: the RPC of `datumctl inspect`. server/parts/rival_watch answers it.

#pragma once

#include "server/methods/method.h"

namespace server {

inline constexpr Method kInspectMethod = {
    .path = "/datum.inspect.Inspection/Inspect",
    .routes = {"/datum/v1/inspect"},
    .right = MethodRight::kAdmin,
    .for_emergencies = true,
    .keys = kNoKeys,
};

}  // namespace server
