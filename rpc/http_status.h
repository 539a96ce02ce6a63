// SPDX-License-Identifier: Apache-2.0
//
// http_status.h: the names of the HTTP statuses that the server uses.

#pragma once

#include <string_view>

namespace rpc {

// "Not Found" for 404.
std::string_view HttpReason(int status);

}  // namespace rpc
