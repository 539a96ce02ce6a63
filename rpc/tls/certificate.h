// SPDX-License-Identifier: Apache-2.0
//
// certificate.h: what the certificate of the other side of a TLS connection says about it.
//
// Threads: any.

#pragma once

#include <openssl/x509.h>

#include <string>
#include <vector>

#include "rpc/tls/openssl_pointer.h"

namespace rpc {

class Certificate {
 public:
  // Takes ownership.
  explicit Certificate(X509* certificate);

  // The last common name of the subject, as in Go. It is UTF-8, and may have zero bytes.
  const std::string& common_name() const { return common_name_; }
  // True if it is restricted to host names or addresses (subjectAltName, RFC 5280).
  bool names_hosts() const;
  // Its host names and IP addresses.
  std::vector<std::string> Hosts() const;
  // The IP addresses to which it is restricted. Empty if it also has host names.
  std::vector<std::string> OnlyAddresses() const;
  // `host`: a name or an IP address. The common name does not count, as in Go.
  bool IsFor(const std::string& host) const;

  X509* get() const { return certificate_.get(); }

 private:
  const OpensslPointer<X509, X509_free> certificate_;
  const std::string common_name_;
};

// True for an IPv4 or IPv6 address, also in brackets or with a zone.
bool IsIpAddress(const std::string& host);

}  // namespace rpc
