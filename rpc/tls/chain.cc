// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/chain.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"

namespace rpc {
namespace {

// Anybody can send certificates, and the event loop checks them. So the search has limits.
constexpr int kPathsMax = 8;
constexpr int kSignatureChecksMax = 32;
constexpr size_t kPathLengthMax = 100;

using Verification = OpensslPointer<X509_STORE_CTX, X509_STORE_CTX_free>;

// The state of one VerifyChain.
struct Search {
  // XKU_SSL_CLIENT or XKU_SSL_SERVER.
  uint32_t usage = 0;
  int signature_checks_left = kSignatureChecksMax;
};

// Null when OpenSSL completes the chain of this side's own certificate.
Search* SearchOf(const X509_STORE_CTX* verification) {
  return static_cast<Search*>(X509_STORE_CTX_get_app_data(verification));
}

bool HasSigned(X509_STORE_CTX* verification, X509* issuer, X509* certificate) {
  Search* const search = SearchOf(verification);
  if (search != nullptr && --search->signature_checks_left < 0) return false;
  ERR_set_mark();
  const bool has_signed = X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
  ERR_pop_to_mark();
  return has_signed;
}

bool WasSent(const X509_STORE_CTX* verification, const X509* certificate) {
  const STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(verification);
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    if (sk_X509_value(sent, i) == certificate) return true;
  }
  return false;
}

// Only chooses the next certificate of a path. OpenSSL then checks all signatures of the path.
int MayBeIssuer(X509_STORE_CTX* verification, X509* certificate, X509* issuer) {
  if (X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(issuer)) != 0) {
    return 0;
  }
  // An untrusted key may be slow to use, so no signature is checked with it here.
  if (WasSent(verification, issuer)) return issuer != certificate;
  const ASN1_OCTET_STRING* const wanted = X509_get0_authority_key_id(certificate);
  const ASN1_OCTET_STRING* const offered = X509_get0_subject_key_id(issuer);
  return (wanted != nullptr && offered != nullptr && ASN1_OCTET_STRING_cmp(wanted, offered) == 0) ||
         HasSigned(verification, issuer, certificate);
}

bool MayBeUsedFor(X509* certificate, uint32_t usage) {
  // All bits are set if it has no extendedKeyUsage.
  return (X509_get_extended_key_usage(certificate) & (usage | XKU_ANYEKU)) != 0;
}

// If a certificate has no key identifiers, and its issuer has the same name, OpenSSL takes it for a
// self-signed one and does not look for the issuer. Go's tools make such certificates.
bool HasTrustedIssuerOfSameName(X509_STORE_CTX* verification) {
  X509* const certificate = X509_STORE_CTX_get_current_cert(verification);
  if (HasWeakSignature(certificate).value_or(true)) return false;
  STACK_OF(X509)* const namesakes =
      X509_STORE_CTX_get1_certs(verification, X509_get_issuer_name(certificate));
  bool found = false;
  for (int i = 0; i < sk_X509_num(namesakes); ++i) {
    X509* const issuer = sk_X509_value(namesakes, i);
    found = found ||
            (X509_check_ca(issuer) != 0 && X509_cmp_current_time(X509_get0_notBefore(issuer)) < 0 &&
             X509_cmp_current_time(X509_get0_notAfter(issuer)) > 0 &&
             // OpenSSL checks these only for the issuers that it has found.
             X509_get_ext_by_NID(issuer, NID_name_constraints, -1) < 0 &&
             MayBeUsedFor(issuer, SearchOf(verification)->usage) &&
             HasSigned(verification, issuer, certificate));
  }
  sk_X509_pop_free(namesakes, X509_free);
  return found;
}

// OpenSSL calls this for each error, and for each valid certificate. 0 ends the verification.
int ExcuseWhatGoAccepts(int valid, X509_STORE_CTX* verification) {
  if (valid == 1) return 1;
  const int error = X509_STORE_CTX_get_error(verification);
  const bool is_excused =
      (error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT &&
       HasTrustedIssuerOfSameName(verification)) ||
      (error == X509_V_ERR_INVALID_PURPOSE &&
       MayBeUsedFor(X509_STORE_CTX_get_current_cert(verification), SearchOf(verification)->usage));
  if (is_excused) X509_STORE_CTX_set_error(verification, X509_V_OK);
  return is_excused;
}

Verification NewVerification(X509_STORE_CTX* received, STACK_OF(X509) * sent, Search* search) {
  Verification verification(X509_STORE_CTX_new());
  CHECK(verification != nullptr &&
        X509_STORE_CTX_init(verification.get(), X509_STORE_CTX_get0_store(received),
                            X509_STORE_CTX_get0_cert(received), sent) == 1)
      << "no memory for TLS";
  X509_VERIFY_PARAM* const rules = X509_STORE_CTX_get0_param(verification.get());
  // They have the purpose, and the smallest sizes of keys and hashes.
  CHECK_EQ(X509_VERIFY_PARAM_set1(rules, X509_STORE_CTX_get0_param(received)), 1);
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  CHECK_EQ(X509_STORE_CTX_set_app_data(verification.get(), search), 1);
  X509_STORE_CTX_set_verify_cb(verification.get(), ExcuseWhatGoAccepts);
  return verification;
}

std::string TextOf(const X509_NAME* name) {
  std::array<char, 256> text = {};
  X509_NAME_oneline(name, text.data(), text.size());
  return text.data();
}

ChainVerdict RefusalOf(X509_STORE_CTX* verification) {
  ChainVerdict verdict{.error = X509_STORE_CTX_get_error(verification)};
  if (verdict.error == X509_V_OK) verdict.error = X509_V_ERR_UNSPECIFIED;
  verdict.why = X509_verify_cert_error_string(verdict.error);
  if (verdict.error == X509_V_ERR_INVALID_PURPOSE) {
    absl::StrAppend(&verdict.why, ": extendedKeyUsage lacks ",
                    SearchOf(verification)->usage == XKU_SSL_CLIENT ? "clientAuth" : "serverAuth");
  }
  if (const X509* const culprit = X509_STORE_CTX_get_current_cert(verification)) {
    absl::StrAppend(&verdict.why, " (subject ", TextOf(X509_get_subject_name(culprit)), ", issuer ",
                    TextOf(X509_get_issuer_name(culprit)), ")");
  }
  return verdict;
}

// The CA at which verification failed. Another path may succeed without it. Null if there is none.
X509* DeadEndOf(X509_STORE_CTX* verification) {
  int depth = X509_STORE_CTX_get_error_depth(verification);
  if (X509_STORE_CTX_get_error(verification) == X509_V_ERR_CERT_SIGNATURE_FAILURE) ++depth;
  return depth == 0 ? nullptr : sk_X509_value(X509_STORE_CTX_get0_chain(verification), depth);
}

std::vector<OwnedCertificate> PathOf(X509_STORE_CTX* verification) {
  std::vector<OwnedCertificate> path;
  STACK_OF(X509)* const chain = X509_STORE_CTX_get1_chain(verification);
  CHECK(chain != nullptr) << "no memory for TLS";
  while (X509* const next = sk_X509_shift(chain)) path.emplace_back(next);
  sk_X509_free(chain);
  // The chain ends at the first trusted CA, but one above it may be revoked. The other side must
  // not be able to prevent this search by using up the checks.
  SearchOf(verification)->signature_checks_left = kSignatureChecksMax;
  const auto is_root = [&] {
    return path.size() > 1 && X509_self_signed(path.back().get(), 0) == 1;
  };
  X509* above = nullptr;
  while (path.size() < kPathLengthMax && !is_root() &&
         X509_STORE_CTX_get1_issuer(&above, verification, path.back().get()) == 1) {
    OwnedCertificate owned(above);
    if (std::ranges::contains(path, owned)) break;
    path.push_back(std::move(owned));
  }
  return path;
}

}  // namespace

void PrepareTrustStore(X509_STORE* store) { X509_STORE_set_check_issued(store, MayBeIssuer); }

ChainVerdict VerifyChain(X509_STORE_CTX* received, bool is_of_client) {
  Search search{.usage = is_of_client ? uint32_t{XKU_SSL_CLIENT} : uint32_t{XKU_SSL_SERVER}};
  const std::shared_ptr<STACK_OF(X509)> sent(sk_X509_dup(X509_STORE_CTX_get0_untrusted(received)),
                                             [](STACK_OF(X509) * list) { sk_X509_free(list); });
  std::optional<ChainVerdict> first_refusal;
  for (int paths = 0; paths < kPathsMax; ++paths) {
    const Verification verification = NewVerification(received, sent.get(), &search);
    if (X509_verify_cert(verification.get()) == 1) return {.path = PathOf(verification.get())};
    if (!first_refusal) first_refusal = RefusalOf(verification.get());
    if (sk_X509_delete_ptr(sent.get(), DeadEndOf(verification.get())) == nullptr) break;
  }
  return *std::move(first_refusal);
}

std::optional<bool> HasWeakSignature(X509* certificate) {
  constexpr int kBitsMin = 80;
  int bits = 0;
  if (X509_get_signature_info(certificate, nullptr, nullptr, &bits, nullptr) != 1) return {};
  return bits < kBitsMin;
}

}  // namespace rpc
