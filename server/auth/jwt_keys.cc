// SPDX-License-Identifier: Apache-2.0

#include "server/auth/jwt_keys.h"

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/sha256.h"
#include "base/status.h"
#include "glog/logging.h"
#include "rpc/tls/openssl_pointer.h"
#include "rpc/tls/pem_file.h"

namespace server {
namespace {

using rpc::OpensslPointer;
using Key = std::shared_ptr<EVP_PKEY>;
using Context = OpensslPointer<EVP_MD_CTX, EVP_MD_CTX_free>;
using EcSignature = OpensslPointer<ECDSA_SIG, ECDSA_SIG_free>;

enum class Family { kRsa, kRsaPss, kEc, kHmac, kEdwards };

absl::Status AddPublicKeys(const std::string& path, std::vector<Key>* keys) {
  ASSIGN_OR_RETURN(const rpc::PemFile file, rpc::PemFile::Read(path));
  ASSIGN_OR_RETURN(std::vector<rpc::OwnedKey> read, file.PublicKeys());
  for (rpc::OwnedKey& key : read) keys->push_back(std::move(key));
  return absl::OkStatus();
}

std::string StampOf(const JwtKeyFiles& files) {
  std::string stamp = rpc::StampOfFile(files.private_key);
  for (const std::string& path : files.public_keys) stamp += rpc::StampOfFile(path);
  return stamp;
}

std::string HmacOf(const EVP_MD* hash, const std::string& secret, std::string_view text) {
  std::string result(EVP_MAX_MD_SIZE, '\0');
  unsigned int size = 0;
  CHECK(HMAC(hash, secret.data(), static_cast<int>(secret.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(),
             reinterpret_cast<unsigned char*>(result.data()), &size) != nullptr);
  result.resize(size);
  return result;
}

// ECDSA signatures of tokens are two numbers of this many bytes (RFC 7518, section 3.4).
size_t NumberBytes(const EVP_PKEY* key) {
  return static_cast<size_t>(EVP_PKEY_get_bits(key) + 7) / 8;
}

std::string ToNumbers(std::string_view der, size_t bytes) {
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  const EcSignature numbers(d2i_ECDSA_SIG(nullptr, &at, static_cast<long>(der.size())));  // NOLINT
  CHECK(numbers != nullptr);
  std::string raw(2 * bytes, '\0');
  auto* const out = reinterpret_cast<unsigned char*>(raw.data());
  CHECK(BN_bn2binpad(ECDSA_SIG_get0_r(numbers.get()), out, static_cast<int>(bytes)) >= 0 &&
        BN_bn2binpad(ECDSA_SIG_get0_s(numbers.get()), out + bytes, static_cast<int>(bytes)) >= 0);
  return raw;
}

// Empty if `raw` does not have the right length.
std::string FromNumbers(std::string_view raw, size_t bytes) {
  if (raw.size() != 2 * bytes) return "";
  const auto* const in = reinterpret_cast<const unsigned char*>(raw.data());
  const EcSignature numbers(ECDSA_SIG_new());
  // Takes ownership of both numbers.
  ECDSA_SIG_set0(numbers.get(), BN_bin2bn(in, static_cast<int>(bytes), nullptr),
                 BN_bin2bn(in + bytes, static_cast<int>(bytes), nullptr));
  std::string der(i2d_ECDSA_SIG(numbers.get(), nullptr), '\0');
  auto* out = reinterpret_cast<unsigned char*>(der.data());
  i2d_ECDSA_SIG(numbers.get(), &out);
  return der;
}

}  // namespace

struct JwtKeys::Method {
  std::string_view name;
  Family family;
  // Null for a method that has its own hash.
  const EVP_MD* (*hash)();
  // The type of its keys. 0 for a secret.
  int key_type;

  static const Method* Find(std::string_view name) {
    static constexpr Method kMethods[] = {{"RS256", Family::kRsa, EVP_sha256, EVP_PKEY_RSA},
                                          {"RS384", Family::kRsa, EVP_sha384, EVP_PKEY_RSA},
                                          {"RS512", Family::kRsa, EVP_sha512, EVP_PKEY_RSA},
                                          {"PS256", Family::kRsaPss, EVP_sha256, EVP_PKEY_RSA},
                                          {"PS384", Family::kRsaPss, EVP_sha384, EVP_PKEY_RSA},
                                          {"PS512", Family::kRsaPss, EVP_sha512, EVP_PKEY_RSA},
                                          {"ES256", Family::kEc, EVP_sha256, EVP_PKEY_EC},
                                          {"ES384", Family::kEc, EVP_sha384, EVP_PKEY_EC},
                                          {"ES512", Family::kEc, EVP_sha512, EVP_PKEY_EC},
                                          {"HS256", Family::kHmac, EVP_sha256, 0},
                                          {"HS384", Family::kHmac, EVP_sha384, 0},
                                          {"HS512", Family::kHmac, EVP_sha512, 0},
                                          {"EdDSA", Family::kEdwards, nullptr, EVP_PKEY_ED25519}};
    for (const Method& method : kMethods) {
      if (method.name == name) return &method;
    }
    return nullptr;
  }

  bool Prepare(EVP_PKEY_CTX* options) const {
    return family != Family::kRsaPss ||
           (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
            EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1);
  }
};

struct JwtKeys::Keys {
  std::string stamp;
  std::vector<Key> to_check;
  // Null without a private key.
  Key to_sign;
  // For HS...
  std::string secret;
};

JwtKeys::JwtKeys(JwtKeyFiles files, const Method* method)
    : files_(std::move(files)), method_(*method) {}

JwtKeys::~JwtKeys() = default;

absl::StatusOr<std::unique_ptr<JwtKeys>> JwtKeys::Open(JwtKeyFiles files) {
  const Method* const method = Method::Find(files.method);
  if (method == nullptr) {
    return absl::InvalidArgumentError(
        absl::StrCat("--auth-token: sign-method is \"", files.method,
                     "\", but must be RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, "
                     "ES512, HS256, HS384, HS512 or EdDSA"));
  }
  std::unique_ptr<JwtKeys> keys(new JwtKeys(std::move(files), method));
  auto loaded = keys->Load();
  if (!loaded.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("--auth-token: ", loaded.status().message()));
  }
  keys->keys_ = *std::move(loaded);
  return keys;
}

absl::StatusOr<std::shared_ptr<const JwtKeys::Keys>> JwtKeys::Load() const {
  auto keys = std::make_shared<Keys>();
  keys->stamp = StampOf(files_);
  if (method_.family == Family::kHmac) {
    if (files_.private_key.empty()) {
      return absl::InvalidArgumentError("priv-key must name a file with the secret");
    }
    ASSIGN_OR_RETURN(const rpc::PemFile file, rpc::PemFile::Read(files_.private_key));
    if (file.bytes.empty()) return file.Error("no secret: the file is empty");
    keys->secret = file.bytes;
    return keys;
  }
  // Each file is checked at once, so a key of another kind is one of that file.
  const auto check_kinds = [&](const std::string& path) {
    for (const Key& key : keys->to_check) {
      if (EVP_PKEY_get_base_id(key.get()) == method_.key_type) continue;
      return absl::InvalidArgumentError(
          absl::StrCat(path, ": a key is not of the kind that ", files_.method, " needs"));
    }
    return absl::OkStatus();
  };
  for (const std::string& path : files_.public_keys) {
    RETURN_IF_ERROR(AddPublicKeys(path, &keys->to_check));
    RETURN_IF_ERROR(check_kinds(path));
  }
  if (!files_.private_key.empty()) {
    ASSIGN_OR_RETURN(const rpc::PemFile file, rpc::PemFile::Read(files_.private_key));
    ASSIGN_OR_RETURN(keys->to_sign, file.PrivateKey());
    keys->to_check.push_back(keys->to_sign);
    RETURN_IF_ERROR(check_kinds(files_.private_key));
  }
  if (keys->to_check.empty()) return absl::InvalidArgumentError("pub-key or priv-key is missing");
  return keys;
}

std::shared_ptr<const JwtKeys::Keys> JwtKeys::Current(int64_t unix_seconds) const {
  std::lock_guard lock(mutex_);
  // Looks at the files at most once a second.
  if (looked_at_.exchange(unix_seconds) == unix_seconds) return keys_;
  if (StampOf(files_) == keys_->stamp) return keys_;
  auto loaded = Load();
  if (loaded.ok()) {
    keys_ = *std::move(loaded);
    ++generation_;
    LOG(INFO) << "keys of tokens read again keys=" << keys_->to_check.size();
  } else {
    LOG(WARNING) << "keys of tokens not read again; the old ones are used error="
                 << base::Quoted(loaded.status().message());
  }
  return keys_;
}

uint64_t JwtKeys::Generation(int64_t unix_seconds) const {
  if (looked_at_ != unix_seconds) Current(unix_seconds);
  return generation_;
}

absl::StatusOr<std::string> JwtKeys::Sign(std::string_view text, int64_t unix_seconds) const {
  const std::shared_ptr<const Keys> keys = Current(unix_seconds);
  if (method_.family == Family::kHmac) return HmacOf(method_.hash(), keys->secret, text);
  if (keys->to_sign == nullptr) {
    return absl::UnknownError("auth: token signing attempted with verify-only key");
  }
  const Context context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;
  const EVP_MD* const hash = method_.hash == nullptr ? nullptr : method_.hash();
  const auto* const bytes = reinterpret_cast<const unsigned char*>(text.data());
  size_t size = 0;
  if (EVP_DigestSignInit(context.get(), &options, hash, nullptr, keys->to_sign.get()) != 1 ||
      !method_.Prepare(options) ||
      EVP_DigestSign(context.get(), nullptr, &size, bytes, text.size()) != 1) {
    return absl::InternalError("a token cannot be signed");
  }
  std::string signature(size, '\0');
  if (EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                     bytes, text.size()) != 1) {
    return absl::InternalError("a token cannot be signed");
  }
  signature.resize(size);
  if (method_.family != Family::kEc) return signature;
  return ToNumbers(signature, NumberBytes(keys->to_sign.get()));
}

bool JwtKeys::IsSignature(std::string_view signature, std::string_view text,
                          int64_t unix_seconds) const {
  const std::shared_ptr<const Keys> keys = Current(unix_seconds);
  if (method_.family == Family::kHmac) {
    return base::EqualInConstantTime(signature, HmacOf(method_.hash(), keys->secret, text));
  }
  return std::ranges::any_of(keys->to_check, [&](const Key& key) {
    return IsSignatureBy(key.get(), method_.name, signature, text);
  });
}

bool JwtKeys::IsSignatureBy(EVP_PKEY* key, std::string_view method, std::string_view signature,
                            std::string_view text) {
  const Method* const found = Method::Find(method);
  if (found == nullptr || EVP_PKEY_get_base_id(key) != found->key_type) return false;
  const std::string bytes = found->family == Family::kEc ? FromNumbers(signature, NumberBytes(key))
                                                         : std::string(signature);
  const Context context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;
  const EVP_MD* const hash = found->hash == nullptr ? nullptr : found->hash();
  if (EVP_DigestVerifyInit(context.get(), &options, hash, nullptr, key) == 1 &&
      found->Prepare(options) &&
      EVP_DigestVerify(context.get(), reinterpret_cast<const unsigned char*>(bytes.data()),
                       bytes.size(), reinterpret_cast<const unsigned char*>(text.data()),
                       text.size()) == 1) {
    return true;
  }
  // TLS connections on this thread look at the same list of errors.
  ERR_clear_error();
  return false;
}

}  // namespace server
