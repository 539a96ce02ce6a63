// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/self_signed.h"

#include <fcntl.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "rpc/tls/openssl_pointer.h"
#include "rpc/tls/pem_file.h"

namespace rpc {
namespace {

using Key = OpensslPointer<EVP_PKEY, EVP_PKEY_free>;

absl::Status Failed(const std::string& what) {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return absl::InternalError(absl::StrCat(what, ": ", reason == nullptr ? "unknown" : reason));
}

// "DNS:localhost,IP:127.0.0.1".
std::string AlternativeNames(const std::vector<std::string>& hosts) {
  std::vector<std::string> names;
  for (const std::string& host : hosts) {
    ASN1_OCTET_STRING* const ip = a2i_IPADDRESS(host.c_str());
    names.push_back(absl::StrCat(ip == nullptr ? "DNS:" : "IP:", host));
    ASN1_OCTET_STRING_free(ip);
  }
  ERR_clear_error();
  return absl::StrJoin(names, ",");
}

bool AddExtension(X509* certificate, int id, const std::string& value) {
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, id, value.c_str());
  if (extension == nullptr) return false;
  const bool added = X509_add_ext(certificate, extension, -1) == 1;
  X509_EXTENSION_free(extension);
  return added;
}

absl::StatusOr<OwnedCertificate> Sign(const std::vector<std::string>& hosts, int years,
                                      EVP_PKEY* key) {
  OwnedCertificate certificate(X509_new());
  constexpr long kYearSeconds = 365L * 24 * 60 * 60;  // NOLINT: OpenSSL's type
  uint32_t serial = 0;
  RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof(serial));
  X509_set_version(certificate.get(), X509_VERSION_3);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate.get()), serial);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), years * kYearSeconds);
  X509_set_pubkey(certificate.get(), key);
  X509_NAME* const name = X509_get_subject_name(certificate.get());
  X509_NAME_add_entry_by_txt(name, "O", MBSTRING_ASC,
                             reinterpret_cast<const unsigned char*>("datum"), -1, -1, 0);
  X509_set_issuer_name(certificate.get(), name);
  const bool complete =
      AddExtension(certificate.get(), NID_basic_constraints, "critical,CA:TRUE") &&
      AddExtension(certificate.get(), NID_ext_key_usage, "serverAuth,clientAuth") &&
      AddExtension(certificate.get(), NID_subject_alt_name, AlternativeNames(hosts)) &&
      X509_sign(certificate.get(), key, EVP_sha256()) != 0;
  if (!complete) return Failed(absl::StrCat("no certificate for ", absl::StrJoin(hosts, ",")));
  return certificate;
}

// `write` puts a PEM text into the file.
template <typename Write>
absl::Status WriteFile(const std::string& path, const Write& write) {
  const int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return absl::InternalError(absl::StrCat(path, ": ", strerror(errno)));
  const std::unique_ptr<BIO, int (*)(BIO*)> file(BIO_new_fd(fd, BIO_CLOSE), BIO_free);
  return write(file.get()) == 1 ? absl::OkStatus() : Failed(path);
}

}  // namespace

absl::Status MakeSelfSigned(const std::vector<std::string>& hosts, int years,
                            const std::string& certificate_file, const std::string& key_file) {
  const Key key(EVP_EC_gen("P-256"));
  if (key == nullptr) return Failed("no key");
  ASSIGN_OR_RETURN(const OwnedCertificate certificate, Sign(hosts, years, key.get()));
  RETURN_IF_ERROR(WriteFile(key_file, [&](BIO* file) {
    return PEM_write_bio_PrivateKey(file, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  }));
  return WriteFile(certificate_file,
                   [&](BIO* file) { return PEM_write_bio_X509(file, certificate.get()); });
}

}  // namespace rpc
