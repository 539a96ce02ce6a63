// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/pem_file.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "rpc/tls/pem_blocks.h"

namespace rpc {
namespace {

// A revocation list with a million entries is smaller. The limit is for paths such as /dev/zero.
constexpr size_t kFileBytesMax = 128 << 20;
constexpr size_t kLabelBytesShown = 40;

using DerLength = long;  // NOLINT: OpenSSL's type

// One kind of the blocks of a file.
template <typename Owned>
struct Kind {
  const char* name;
  bool (*has_label)(std::string_view label);
  // Moves `der` behind the object. Null if the bytes are not one.
  Owned (*decode)(const unsigned char** der, DerLength size);
};

bool IsCertificate(std::string_view label) {
  return label == "CERTIFICATE" || label == "X509 CERTIFICATE" || label == "TRUSTED CERTIFICATE";
}

OwnedCertificate DecodeCertificate(const unsigned char** der, DerLength size) {
  // The trust settings of a TRUSTED CERTIFICATE follow it. In a file of DER, the next one does.
  const unsigned char* const begin = *der;
  if (X509* const with_trust = d2i_X509_AUX(nullptr, der, size))
    return OwnedCertificate(with_trust);
  *der = begin;
  return OwnedCertificate(d2i_X509(nullptr, der, size));
}

OwnedKey DecodePublicKey(const unsigned char** der, DerLength size) {
  const unsigned char* const begin = *der;
  if (const OwnedCertificate certificate = DecodeCertificate(der, size)) {
    return OwnedKey(X509_get_pubkey(certificate.get()));
  }
  *der = begin;
  if (EVP_PKEY* const key = d2i_PUBKEY(nullptr, der, size)) return OwnedKey(key);
  *der = begin;
  return OwnedKey(d2i_PublicKey(EVP_PKEY_RSA, nullptr, der, size));
}

constexpr Kind<OwnedCertificate> kCertificate = {"certificate", IsCertificate, DecodeCertificate};
constexpr Kind<OwnedKey> kPublicKey = {
    "public key",
    [](std::string_view label) { return IsCertificate(label) || label.ends_with("PUBLIC KEY"); },
    DecodePublicKey};
constexpr Kind<OwnedKey> kPrivateKey = {
    "private key", [](std::string_view label) { return label.ends_with("PRIVATE KEY"); },
    [](const unsigned char** der, DerLength size) {
      return OwnedKey(d2i_AutoPrivateKey(nullptr, der, size));
    }};
constexpr Kind<RevocationList> kRevocationList = {
    "revocation list", [](std::string_view label) { return label.ends_with("CRL"); },
    [](const unsigned char** der, DerLength size) {
      return RevocationList(d2i_X509_CRL(nullptr, der, size));
    }};

// Adds the objects of a block. Returns what is wrong with it, or nothing.
template <typename Owned>
std::string Decode(const PemBlock& block, const Kind<Owned>& kind, std::vector<Owned>* objects) {
  std::string defect = block.defect;
  const auto* at = reinterpret_cast<const unsigned char*>(block.der.data());
  const unsigned char* const end = at + block.der.size();
  while (defect.empty()) {
    Owned object = kind.decode(&at, end - at);
    ERR_clear_error();
    if (object == nullptr) {
      defect = "is damaged, or has an unknown format";
      break;
    }
    objects->push_back(std::move(object));
    // Only files of DER are joined. Tools may add a line end to them.
    if (!block.label.empty() || std::all_of(at, end, isspace)) return "";
  }
  if (block.label.empty())
    return absl::StrCat("the file is not PEM, and no ", kind.name, " in DER");
  return absl::StrCat("the ", kind.name, " in line ", block.line, " ", defect);
}

std::string WhatItHasInstead(const PemFile& file, const std::vector<PemBlock>& blocks) {
  if (file.bytes.empty()) return "the file is empty";
  if (!blocks.empty()) {
    return absl::StrCat("the file has a block ",
                        base::Quoted(blocks.front().label.substr(0, kLabelBytesShown)), " instead");
  }
  // "-----BEGIN", as a Secret of Kubernetes has it.
  if (file.bytes.starts_with("LS0tLS1CRUdJTi")) return "the file must be decoded with base64 -d";
  return "no line begins with -----BEGIN";
}

enum class Take { kAll, kFirst, kUndamaged };

template <typename Owned>
absl::StatusOr<std::vector<Owned>> ObjectsIn(const PemFile& file, const Kind<Owned>& kind,
                                             Take take) {
  const std::vector<PemBlock> blocks = PemBlocksIn(file.bytes);
  std::vector<Owned> objects;
  std::string first_defect;
  for (const PemBlock& block : blocks) {
    if (!block.label.empty() && !kind.has_label(block.label)) continue;
    std::string defect = Decode(block, kind, &objects);
    if (first_defect.empty()) first_defect = std::move(defect);
    if (take == Take::kFirst) break;
  }
  if (!first_defect.empty()) {
    if (take != Take::kUndamaged || objects.empty()) return file.Error(first_defect);
    LOG(WARNING) << "damaged block skipped file=" << base::Quoted(file.path)
                 << " error=" << base::Quoted(first_defect);
  }
  if (!objects.empty()) return objects;
  return file.Error(absl::StrCat("no ", kind.name, ": ", WhatItHasInstead(file, blocks)));
}

}  // namespace

absl::StatusOr<PemFile> PemFile::Read(const std::string& path) {
  PemFile file{.path = path};
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return file.Error(strerror(errno));
  const absl::Cleanup closer = [descriptor] { close(descriptor); };
  std::array<char, 16 << 10> buffer;
  while (file.bytes.size() <= kFileBytesMax) {
    const ssize_t count = read(descriptor, buffer.data(), buffer.size());
    if (count == 0) return file;
    if (count < 0 && errno != EINTR) return file.Error(strerror(errno));
    if (count > 0) file.bytes.append(buffer.data(), static_cast<size_t>(count));
  }
  return file.Error(
      absl::StrCat("the file has more than ", base::MebiBytes(kFileBytesMax), " MiB"));
}

absl::StatusOr<std::vector<OwnedCertificate>> PemFile::Certificates() const {
  return ObjectsIn(*this, kCertificate, Take::kAll);
}

absl::StatusOr<std::vector<RevocationList>> PemFile::RevocationLists() const {
  return ObjectsIn(*this, kRevocationList, Take::kAll);
}

absl::StatusOr<OwnedKey> PemFile::PrivateKey() const {
  ASSIGN_OR_RETURN(std::vector<OwnedKey> keys, ObjectsIn(*this, kPrivateKey, Take::kFirst));
  return std::move(keys.front());
}

absl::StatusOr<std::vector<OwnedCertificate>> PemFile::TrustedCertificates() const {
  return ObjectsIn(*this, kCertificate, Take::kUndamaged);
}

absl::StatusOr<std::vector<OwnedKey>> PemFile::PublicKeys() const {
  return ObjectsIn(*this, kPublicKey, Take::kUndamaged);
}

absl::Status PemFile::Error(const std::string& cause) const {
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", cause));
}

std::string StampOfFile(const std::string& path) {
  struct stat info = {};
  // A pipe can be read only once, and its times mean nothing.
  if (path.empty() || stat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode)) return ";";
  return absl::StrCat(info.st_ino, " ", info.st_size, " ", info.st_mtim.tv_sec, ".",
                      info.st_mtim.tv_nsec, " ", info.st_ctim.tv_sec, ".", info.st_ctim.tv_nsec,
                      ";");
}

}  // namespace rpc
