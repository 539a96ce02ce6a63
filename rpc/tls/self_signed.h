// SPDX-License-Identifier: Apache-2.0
//
// self_signed.h: makes a certificate that no CA has signed (--auto-tls).
//
// It encrypts connections, but proves nothing about the server.

#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace rpc {

// Writes a new key and a certificate for it. `hosts` are names and IP addresses. The key file can
// be read by its owner only. Files that exist are replaced. Errors: Internal, with the file and the
// reason.
absl::Status MakeSelfSigned(const std::vector<std::string>& hosts, int years,
                            const std::string& certificate_file, const std::string& key_file);

}  // namespace rpc
