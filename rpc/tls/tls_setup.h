// SPDX-License-Identifier: Apache-2.0
//
// tls_setup.h: the options and the content of the TLS files at one time, ready for connections.
//
// A connection keeps the setup with which it began.
//
// Threads: any. A setup does not change.
// Errors:  InvalidArgument, with the file or the option and what is wrong with it.

#pragma once

#include <openssl/ssl.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/tls/openssl_pointer.h"
#include "rpc/tls/pem_file.h"
#include "rpc/tls/tls.h"

namespace rpc {

// The files of TlsFiles. One that is not given has no path.
struct TlsContent {
  static absl::StatusOr<TlsContent> Read(const TlsFiles& files);
  bool operator==(const TlsContent&) const = default;

  PemFile certificate;
  PemFile key;
  PemFile trusted_ca;
  PemFile revoked;
};

struct TlsSetup {
  // `system_cas` are trusted if `content` has no file of CAs.
  static absl::StatusOr<std::shared_ptr<const TlsSetup>> Create(
      TlsContext::Side side, const TlsOptions& options, const TlsContent& content,
      const std::vector<OwnedCertificate>& system_cas);

  bool IsRevoked(X509* certificate) const;

  TlsContext::Side side = TlsContext::Side::kServer;
  TlsOptions options;
  OpensslPointer<SSL_CTX, SSL_CTX_free> context;
  std::vector<RevocationList> revoked;
  // When this side's certificate expires, in Unix time. Empty without a certificate.
  std::optional<int64_t> expiry;
  // When the first trusted CA expires. Empty if the system's CAs are trusted.
  std::optional<int64_t> trusted_ca_expiry;
};

}  // namespace rpc
