// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/rpc/tls/shapes.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <array>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "gtest/gtest.h"
#include "rpc/tls/certificate.h"

namespace rpc {
namespace {

constexpr int kHour = 3600;

template <typename Write>
std::string Written(const Write& write) {
  const OpensslPointer<BIO, BIO_free_all> memory(BIO_new(BIO_s_mem()));
  CHECK_EQ(write(memory.get()), 1);
  char* bytes = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(memory.get(), &bytes));
  return {bytes, size};
}

}  // namespace

std::string Made::pem() const {
  return Written([&](BIO* out) { return PEM_write_bio_X509(out, certificate.get()); });
}

std::string Made::key_pem() const {
  return Written([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

std::string Made::Revoke(const std::vector<Made>& revoked) const {
  const OpensslPointer<X509_CRL, X509_CRL_free> list(X509_CRL_new());
  ASN1_TIME* const since = X509_getm_notBefore(certificate.get());
  X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(certificate.get()));
  X509_CRL_set1_lastUpdate(list.get(), since);
  for (const Made& one : revoked) {
    X509_REVOKED* const entry = X509_REVOKED_new();
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(one.certificate.get()));
    X509_REVOKED_set_revocationDate(entry, since);
    X509_CRL_add0_revoked(list.get(), entry);
  }
  CHECK_GT(X509_CRL_sign(list.get(), key.get(), EVP_sha256()), 0);
  return Written([&](BIO* out) { return PEM_write_bio_X509_CRL(out, list.get()); });
}

Made Make(const Shape& shape) {
  static int serial = 0;
  Made made{.certificate = {X509_new(), X509_free}, .key = shape.key};
  if (made.key == nullptr) made.key = {EVP_EC_gen("P-256"), EVP_PKEY_free};
  const Made& issuer = shape.issuer == nullptr ? made : *shape.issuer;
  X509* const certificate = made.certificate.get();
  X509_set_version(certificate, X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), ++serial);
  X509_gmtime_adj(X509_getm_notBefore(certificate), -kHour);
  X509_gmtime_adj(X509_getm_notAfter(certificate), shape.is_expired ? -1 : kHour);
  X509_set_pubkey(certificate, made.key.get());
  for (const std::string& name : shape.names) {
    CHECK_EQ(X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                        shape.name_type,
                                        reinterpret_cast<const unsigned char*>(name.data()),
                                        static_cast<int>(name.size()), -1, 0),
             1);
  }
  X509_set_issuer_name(certificate, X509_get_subject_name(issuer.certificate.get()));
  X509V3_CTX context = {};
  X509V3_set_ctx(&context, issuer.certificate.get(), certificate, nullptr, nullptr, 0);
  for (const auto& [name, value] : shape.extensions) {
    const OpensslPointer<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_nconf(nullptr, &context, name.c_str(), value.c_str()));
    CHECK(extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1) << name;
  }
  CHECK_GT(X509_sign(certificate, issuer.key.get(), shape.hash), 0);
  return made;
}

Made MakeCa(const std::string& name, Shape shape) {
  shape.names = {name};
  shape.extensions.emplace_back("basicConstraints", "critical,CA:TRUE");
  return Make(shape);
}

std::shared_ptr<EVP_PKEY> RsaKey(unsigned int bits) { return {EVP_RSA_gen(bits), EVP_PKEY_free}; }

std::string FileWith(const std::string& bytes) {
  static int count = 0;
  std::string path = absl::StrCat(testing::TempDir(), "/file", ++count);
  std::ofstream(path, std::ios::binary) << bytes;
  return path;
}

TlsFiles FilesOf(const Made& own, const std::string& trusted, const std::string& above) {
  return {.certificate = FileWith(own.pem() + above),
          .key = FileWith(own.key_pem()),
          .trusted_ca = FileWith(trusted)};
}

Handshake Shake(TlsContext* server, TlsContext* client, const std::string& host) {
  std::array<int, 2> ends = {};
  PCHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0);
  const std::unique_ptr<Socket> accepted = server->Wrap(ends[0]);
  const std::unique_ptr<Socket> dialed = client->Wrap(ends[1], host);
  std::array<char, Socket::kReadBytesMin> buffer;
  // A handshake has at most three round trips.
  for (int trip = 0; trip < 4; ++trip) {
    for (Socket* side : {dialed.get(), accepted.get()}) {
      if (side->why_closed().empty()) side->Read(buffer.data(), buffer.size());
    }
  }
  const auto certificate = accepted->certificate();
  return {.succeeded = accepted->protocol() == "h2" && dialed->protocol() == "h2",
          .server_says = accepted->why_closed(),
          .client_says = dialed->why_closed(),
          .user = certificate == nullptr ? "" : certificate->common_name()};
}

Handshake Shake(const TlsOptions& server, const TlsOptions& client, const std::string& host) {
  const auto serving = TlsContext::Create(TlsContext::Side::kServer, server);
  const auto dialing = TlsContext::Create(TlsContext::Side::kClient, client);
  if (serving.ok() && dialing.ok()) return Shake(serving->get(), dialing->get(), host);
  return {.server_says = std::string(serving.status().message()),
          .client_says = std::string(dialing.status().message())};
}

}  // namespace rpc
