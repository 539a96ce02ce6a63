// SPDX-License-Identifier: Apache-2.0
//
// tls_settings.h: the TLS settings from the flags. rpc/tls/tls.h applies them.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace server {

struct Config;

// The settings that clients and members have in common. All files are paths; empty: not given.
struct TlsSettings {
  // PEM: the complete certificate chain, beginning with this member's certificate.
  std::string cert_file;
  std::string key_file;
  // The certificate that this member presents when it is the client of a connection. If empty,
  // cert_file and key_file are used.
  std::string client_cert_file;
  std::string client_key_file;
  // A bundle of CAs.
  std::string trusted_ca_file;
  // A revocation list.
  std::string crl_file;
  bool client_cert_auth = false;
  // Generates a certificate, unless one is given.
  bool auto_tls = false;
  // If not empty, the certificate of the other side must have one of these names. At most one of
  // the two lists is given.
  std::vector<std::string> allowed_common_names;
  std::vector<std::string> allowed_hostnames;

  bool has_certificate() const { return !cert_file.empty() && !key_file.empty(); }
  // A CA file alone demands a certificate too, as in etcd. Without a CA file, the CAs of the system
  // are trusted.
  bool demands_certificate() const { return client_cert_auth || !trusted_ca_file.empty(); }
};

struct ClientTls : TlsSettings {};

struct PeerTls : TlsSettings {
  // Does not compare the names in a member's certificate with the address that it comes from.
  bool skip_client_san_verification = false;
};

// Settings for all connections.
struct TlsLimits {
  // Names of the IANA registry. Empty: those with forward secrecy.
  std::vector<std::string> cipher_suites;
  // 0x0303 is TLS 1.2, 0x0304 is TLS 1.3. A maximum of 0 means the newest.
  int version_min = 0x0303;
  int version_max = 0;
  // How long generated certificates are valid.
  uint64_t self_signed_years = 1;
};

// Errors: InvalidArgument, with the flag and etcd's text. Files are not read.
absl::Status CheckTls(const Config& config);

// Returns a log line for each TLS setting that has no effect on a URL.
std::vector<std::string> TlsWarnings(const Config& config);

}  // namespace server
