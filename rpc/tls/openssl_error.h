// SPDX-License-Identifier: Apache-2.0
//
// openssl_error.h: the errors of OpenSSL as text.
//
// Threads: each thread has its own queue of errors.

#pragma once

#include <string>

namespace rpc {

// Returns the reason of OpenSSL's last error, and clears its error queue.
std::string TakeOpensslError();

}  // namespace rpc
