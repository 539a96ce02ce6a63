// SPDX-License-Identifier: Apache-2.0
//
// chain.h: checks that a certificate comes from a trusted CA.
//
// OpenSSL checks the signatures, times, constraints and key sizes. But it refuses some chains that
// Go accepts, and that clusters of etcd therefore have. So these rules are Go's:
//
//   * A name and a signature make an issuer. Key identifiers and serial numbers need not match.
//   * If one path fails, another one is tried.
//   * Only extendedKeyUsage says what a certificate is for, not keyUsage or nsCertType.
//   * Each certificate of the trust store is an anchor, also an intermediate CA.
//   * The common name is never a host name.
//
// Threads: any.

#pragma once

#include <openssl/x509.h>

#include <optional>
#include <string>
#include <vector>

#include "rpc/tls/pem_file.h"

namespace rpc {

// Call it once for each trust store that VerifyChain uses.
void PrepareTrustStore(X509_STORE* store);

struct ChainVerdict {
  // X509_V_OK, or the error that decides which alert the other side gets.
  int error = X509_V_OK;
  // For the log: the error, and the certificate that has it.
  std::string why;
  // Without an error: the certificate and all known CAs above it.
  std::vector<OwnedCertificate> path;
};

// `received`: what the other side has sent, as OpenSSL passes it to a verify callback. May leave
// errors in OpenSSL's queue.
ChainVerdict VerifyChain(X509_STORE_CTX* received, bool is_of_client);

// True for a signature with SHA-1 or less. Nothing if its kind is not known.
std::optional<bool> HasWeakSignature(X509* certificate);

}  // namespace rpc
