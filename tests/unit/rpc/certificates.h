// SPDX-License-Identifier: Apache-2.0
//
// certificates.h: certificates for tests, made with OpenSSL.

#pragma once

#include <memory>
#include <string>
#include <vector>

#include "rpc/tls/certificate.h"
#include "rpc/tls/tls.h"

namespace rpc {

class TestCa {
 public:
  // Writes its certificate to `directory`.
  TestCa(const std::string& directory, const std::string& name);
  ~TestCa();

  // The CA's certificate.
  const std::string& path() const { return path_; }
  // Writes a certificate for "localhost" and its key to files with this name, and replaces existing
  // ones. The returned files trust this CA.
  TlsFiles Issue(const std::string& name);
  // Writes a revocation list with the certificates of these files.
  std::string Revoke(const std::vector<TlsFiles>& revoked);

 private:
  struct Pair;
  const std::string directory_;
  const std::string path_;
  const std::unique_ptr<Pair> own_;
};

// Reads the certificate of these files.
std::shared_ptr<const Certificate> Read(const TlsFiles& files);

}  // namespace rpc
