// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/tls_setup.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "rpc/tls/chain.h"
#include "rpc/tls/openssl_error.h"
#include "rpc/tls/tls_socket.h"

namespace rpc {
namespace {

using Side = TlsContext::Side;

constexpr unsigned char kSessionContext[] = "datum";
constexpr unsigned char kHttp2[] = "\x02h2";
constexpr unsigned char kHttp1[] = "\x08http/1.1";
// Those of TLS 1.2 with forward secrecy. All of TLS 1.3 have it.
constexpr char kDefaultSuites[] = "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES:!AESCCM";

// Chooses h2 if the client offers it. If the client offers only http/1.1, the server confirms no
// protocol, as etcd does.
int ChooseProtocol(SSL*, const unsigned char** chosen, unsigned char* size,
                   const unsigned char* offered, unsigned int offered_size, void*) {
  unsigned char* found = nullptr;
  if (SSL_select_next_proto(&found, size, kHttp2, sizeof(kHttp2) - 1, offered, offered_size) ==
      OPENSSL_NPN_NEGOTIATED) {
    *chosen = found;
    return SSL_TLSEXT_ERR_OK;
  }
  const bool http1 = SSL_select_next_proto(&found, size, kHttp1, sizeof(kHttp1) - 1, offered,
                                           offered_size) == OPENSSL_NPN_NEGOTIATED;
  return http1 ? SSL_TLSEXT_ERR_NOACK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

// In Unix time. Empty if `certificate` is null.
std::optional<int64_t> ExpiryOf(const X509* certificate) {
  tm end = {};
  if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1) {
    return std::nullopt;
  }
  return timegm(&end);
}

std::optional<int64_t> FirstExpiryOf(const std::vector<OwnedCertificate>& certificates) {
  std::optional<int64_t> first;
  for (const OwnedCertificate& certificate : certificates) {
    const std::optional<int64_t> expiry = ExpiryOf(certificate.get());
    if (expiry) first = std::min(first.value_or(*expiry), *expiry);
  }
  return first;
}

std::string KindOf(const EVP_PKEY* key) {
  const char* const name = key == nullptr ? nullptr : EVP_PKEY_get0_type_name(key);
  return name == nullptr ? "unknown" : absl::StrCat(name, ", ", EVP_PKEY_get_bits(key), " bits");
}

// OpenSSL keeps one pair for each kind of key, so it does not compare an RSA key with an EC
// certificate.
absl::Status CheckPair(const TlsContent& content, const std::vector<OwnedCertificate>& chain,
                       const EVP_PKEY* key) {
  const auto own = std::find_if(chain.begin(), chain.end(), [&](const OwnedCertificate& one) {
    return X509_check_private_key(one.get(), key) == 1;
  });
  ERR_clear_error();
  if (own == chain.begin()) return absl::OkStatus();
  if (own != chain.end()) {
    return content.certificate.Error(
        absl::StrCat("the certificate of the key must be the first in the file, but is number ",
                     own - chain.begin() + 1));
  }
  return content.key.Error(absl::StrCat(
      "private key does not match public key: this key (", KindOf(key), ") is not the one of ",
      content.certificate.path, " (", KindOf(X509_get0_pubkey(chain.front().get())), ")"));
}

std::string WhyUnusable() {
  switch (ERR_GET_REASON(ERR_peek_last_error())) {
    case SSL_R_EE_KEY_TOO_SMALL:
    case SSL_R_CA_KEY_TOO_SMALL:
      ERR_clear_error();
      return "its key is too small to be safe (RSA needs 2048 bits)";
    default:
      return TakeOpensslError();
  }
}

// The other side would refuse it. Newer versions of OpenSSL load it all the same (openssl#31271).
bool HasUnsafeSignature(X509* certificate, const SSL_CTX* context) {
  if (SSL_CTX_get_security_level(context) == 0) return false;
  if ((X509_get_extension_flags(certificate) & EXFLAG_SS) != 0) return false;
  return HasWeakSignature(certificate).value_or(false);
}

absl::Status SetOwnCertificate(const TlsContent& content, SSL_CTX* context) {
  // Half a pair may be given where no URL has TLS.
  if (content.certificate.path.empty() || content.key.path.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<OwnedCertificate> chain, content.certificate.Certificates());
  ASSIGN_OR_RETURN(const OwnedKey key, content.key.PrivateKey());
  RETURN_IF_ERROR(CheckPair(content, chain, key.get()));
  for (size_t i = 0; i < chain.size(); ++i) {
    const auto refusal = [&](const std::string& why) {
      return content.certificate.Error(
          absl::StrCat("cannot use certificate number ", i + 1, ": ", why));
    };
    if (HasUnsafeSignature(chain[i].get(), context)) {
      return refusal("it is signed with a hash that is not safe (SHA-1 or MD5)");
    }
    const bool is_set = i == 0 ? SSL_CTX_use_certificate(context, chain[i].get()) == 1
                               : SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
    if (!is_set) return refusal(WhyUnusable());
  }
  if (SSL_CTX_use_PrivateKey(context, key.get()) == 1) return absl::OkStatus();
  return content.key.Error(absl::StrCat("cannot use the private key: ", TakeOpensslError()));
}

absl::Status Trust(const std::vector<OwnedCertificate>& cas, SSL_CTX* context) {
  for (const OwnedCertificate& ca : cas) {
    // Caches the extensions. Otherwise the first handshakes do that, on several loops at a time.
    ERR_set_mark();
    X509_check_purpose(ca.get(), -1, 0);
    ERR_pop_to_mark();
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), ca.get()) == 1) continue;
    return absl::InternalError(absl::StrCat("TLS: ", TakeOpensslError()));
  }
  return absl::OkStatus();
}

// Some clients choose their certificate by the CAs that the server names.
void NameToClients(const std::vector<OwnedCertificate>& cas, SSL_CTX* context) {
  const auto less = [](const X509* a, const X509* b) { return X509_subject_name_cmp(a, b) < 0; };
  std::set<const X509*, decltype(less)> named;
  for (const OwnedCertificate& ca : cas) {
    if (named.insert(ca.get()).second) SSL_CTX_add_client_CA(context, ca.get());
  }
}

absl::Status SetCipherSuites(const std::vector<std::string>& suites, SSL_CTX* context) {
  std::vector<std::string> names;
  for (const std::string& suite : suites) {
    // Those of TLS 1.3 are always on. Old lists have 3DES and RC4, which are not safe.
    if (absl::StartsWith(suite, "TLS_AES_") || absl::StartsWith(suite, "TLS_CHACHA20_") ||
        absl::StrContains(suite, "_3DES_") || absl::StrContains(suite, "_RC4_")) {
      continue;
    }
    names.emplace_back(OPENSSL_cipher_name(suite.c_str()));
    if (names.back() != "(NONE)") continue;
    return absl::InvalidArgumentError(absl::StrCat("unexpected TLS cipher suite \"", suite, "\""));
  }
  const std::string list = names.empty() ? kDefaultSuites : absl::StrJoin(names, ":");
  if (SSL_CTX_set_cipher_list(context, list.c_str()) == 1) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("TLS cipher suites: ", TakeOpensslError()));
}

void SetProtocol(Side side, const TlsOptions& options, SSL_CTX* context) {
  SSL_CTX_set_min_proto_version(context, std::max(options.version_min, TLS1_2_VERSION));
  SSL_CTX_set_max_proto_version(context, options.version_max);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  // A resumed session would skip the checks of the certificate.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  // An end of the connection without a TLS message is not an error, because HTTP shows whether a
  // message is complete.
  SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_session_id_context(context, kSessionContext, sizeof(kSessionContext));
  const bool verify = side == Side::kServer ? options.verify_peer : !options.skip_verify;
  SSL_CTX_set_verify(context,
                     verify ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : SSL_VERIFY_NONE,
                     nullptr);
  SSL_CTX_set_cert_verify_callback(context, TlsSocket::Verify, nullptr);
  PrepareTrustStore(SSL_CTX_get_cert_store(context));
  if (side == Side::kServer) {
    SSL_CTX_set_alpn_select_cb(context, ChooseProtocol, nullptr);
  } else {
    SSL_CTX_set_alpn_protos(context, kHttp2, sizeof(kHttp2) - 1);
  }
}

absl::StatusOr<PemFile> ReadIfGiven(const std::string& path) {
  return path.empty() ? PemFile() : PemFile::Read(path);
}

}  // namespace

absl::StatusOr<TlsContent> TlsContent::Read(const TlsFiles& files) {
  TlsContent content;
  ASSIGN_OR_RETURN(content.certificate, ReadIfGiven(files.certificate));
  ASSIGN_OR_RETURN(content.key, ReadIfGiven(files.key));
  ASSIGN_OR_RETURN(content.trusted_ca, ReadIfGiven(files.trusted_ca));
  ASSIGN_OR_RETURN(content.revoked, ReadIfGiven(files.revoked));
  return content;
}

absl::StatusOr<std::shared_ptr<const TlsSetup>> TlsSetup::Create(
    Side side, const TlsOptions& options, const TlsContent& content,
    const std::vector<OwnedCertificate>& system_cas) {
  auto setup = std::make_shared<TlsSetup>();
  setup->side = side;
  setup->options = options;
  ERR_clear_error();
  setup->context.reset(
      SSL_CTX_new(side == Side::kServer ? TLS_server_method() : TLS_client_method()));
  SSL_CTX* const context = setup->context.get();
  if (context == nullptr) return absl::InternalError(absl::StrCat("TLS: ", TakeOpensslError()));
  SetProtocol(side, options, context);
  RETURN_IF_ERROR(SetCipherSuites(options.cipher_suites, context));
  RETURN_IF_ERROR(SetOwnCertificate(content, context));
  if (content.trusted_ca.path.empty()) {
    RETURN_IF_ERROR(Trust(system_cas, context));
  } else {
    ASSIGN_OR_RETURN(const auto cas, content.trusted_ca.TrustedCertificates());
    RETURN_IF_ERROR(Trust(cas, context));
    if (side == Side::kServer && options.verify_peer) NameToClients(cas, context);
    setup->trusted_ca_expiry = FirstExpiryOf(cas);
  }
  if (!content.revoked.path.empty()) {
    ASSIGN_OR_RETURN(setup->revoked, content.revoked.RevocationLists());
  }
  setup->expiry = ExpiryOf(SSL_CTX_get0_certificate(context));
  return setup;
}

bool TlsSetup::IsRevoked(X509* certificate) const {
  return std::any_of(revoked.begin(), revoked.end(), [&](const RevocationList& list) {
    X509_REVOKED* found = nullptr;
    return X509_CRL_get0_by_cert(list.get(), &found, certificate) == 1;
  });
}

}  // namespace rpc
