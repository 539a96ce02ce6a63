// SPDX-License-Identifier: Apache-2.0
//
// system_cas.h: the CAs that the machine trusts, from the places in which Go and OpenSSL look.
//
// SSL_CERT_FILE names a bundle, and SSL_CERT_DIR directories, with colons between them. Unlike
// OpenSSL, Go reads files of any name there, and needs no links from the package openssl.
//
// Threads: any.

#pragma once

#include <vector>

#include "rpc/tls/pem_file.h"

namespace rpc {

// Files that cannot be read are skipped.
std::vector<OwnedCertificate> ReadSystemCas();

}  // namespace rpc
