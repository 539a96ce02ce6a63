// SPDX-License-Identifier: Apache-2.0
//
// open_method.h: a declaration for a handler that a test has made up.

#pragma once

#include <string_view>

#include "server/methods/method.h"

namespace server {

constexpr Method OpenMethod(std::string_view path, std::string_view route = "") {
  return {.path = path, .routes = {route}, .right = MethodRight::kState, .keys = kNoKeys};
}

}  // namespace server
