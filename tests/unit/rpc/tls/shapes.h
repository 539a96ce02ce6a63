// SPDX-License-Identifier: Apache-2.0
//
// shapes.h: certificates of any shape, and handshakes with them over a pair of sockets.

#pragma once

#include <openssl/x509.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "rpc/tls/tls.h"

namespace rpc {

// A certificate and its key.
struct Made {
  std::string pem() const;
  std::string key_pem() const;
  // A list of this CA, in PEM.
  std::string Revoke(const std::vector<Made>& revoked) const;

  std::shared_ptr<X509> certificate;
  std::shared_ptr<EVP_PKEY> key;
};

struct Shape {
  // The bytes of each common name, in the encoding `name_type`.
  std::vector<std::string> names = {"leaf"};
  int name_type = V_ASN1_UTF8STRING;
  // Null: it signs itself.
  const Made* issuer = nullptr;
  // Names and values as in OpenSSL's configuration files.
  std::vector<std::pair<std::string, std::string>> extensions;
  // Null: a new one.
  std::shared_ptr<EVP_PKEY> key;
  const EVP_MD* hash = EVP_sha256();
  bool is_expired = false;
};

Made Make(const Shape& shape);
// Like Make, with basicConstraints.
Made MakeCa(const std::string& name, Shape shape = {});
std::shared_ptr<EVP_PKEY> RsaKey(unsigned int bits);

// Writes a new file, and returns its path.
std::string FileWith(const std::string& bytes);
// `above`: what follows the certificate in its file.
TlsFiles FilesOf(const Made& own, const std::string& trusted, const std::string& above = "");

struct Handshake {
  bool succeeded = false;
  // Why each side has closed the connection.
  std::string server_says;
  std::string client_says;
  // The common name of the client, as the server knows it.
  std::string user;
};

Handshake Shake(TlsContext* server, TlsContext* client, const std::string& host = "");
Handshake Shake(const TlsOptions& server, const TlsOptions& client, const std::string& host = "");

}  // namespace rpc
