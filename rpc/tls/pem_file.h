// SPDX-License-Identifier: Apache-2.0
//
// pem_file.h: a file with certificates, keys or revocation lists, in PEM (pem_blocks.h) or DER.
//
// One file may have all kinds. Each function ignores the blocks of the other kinds.
//
// Threads: any.
// Errors:  InvalidArgument, with the file, the line and the cause. None has a part of a key.

#pragma once

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/tls/openssl_pointer.h"

namespace rpc {

using OwnedCertificate = OpensslPointer<X509, X509_free>;
using OwnedKey = OpensslPointer<EVP_PKEY, EVP_PKEY_free>;
using RevocationList = OpensslPointer<X509_CRL, X509_CRL_free>;

struct PemFile {
  // `path` may also be a pipe.
  static absl::StatusOr<PemFile> Read(const std::string& path);

  // For these functions, a file without such a block is an error, and so is a damaged block.
  absl::StatusOr<std::vector<OwnedCertificate>> Certificates() const;
  absl::StatusOr<std::vector<RevocationList>> RevocationLists() const;
  // The first one. PKCS #1, PKCS #8 or SEC 1, whatever its label says.
  absl::StatusOr<OwnedKey> PrivateKey() const;

  // These two skip a damaged block with a warning, as Go does. Skipping can only reduce trust.
  absl::StatusOr<std::vector<OwnedCertificate>> TrustedCertificates() const;
  // Includes the public keys of certificates.
  absl::StatusOr<std::vector<OwnedKey>> PublicKeys() const;

  // "PATH: cause".
  absl::Status Error(const std::string& cause) const;

  bool operator==(const PemFile&) const = default;

  std::string path;
  std::string bytes;
};

// Differs between two versions of a file, also if only its permissions have changed.
std::string StampOfFile(const std::string& path);

}  // namespace rpc
