// SPDX-License-Identifier: Apache-2.0
//
// root_request.h: recognises root at a member that has not opened its state, and so has no tokens.
//
// Threads: as in password.h.

#pragma once

#include "rpc/http_handler.h"
#include "store/auth/auth_view.h"

namespace server {

// True for the password (HTTP's Basic scheme) or the certificate of a user with the role root.
bool IsFromRoot(const rpc::HttpRequest& request, const store::AuthView& users,
                bool has_certificates);

}  // namespace server
