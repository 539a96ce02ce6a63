// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/web_keys.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "rpc/tls/openssl_pointer.h"
#include "rpc/tls/pem_file.h"
#include "server/auth/oidc/json_fields.h"

namespace server::oidc {
namespace {

using BigNumber = rpc::OpensslPointer<BIGNUM, BN_free>;
using KeyParts = rpc::OpensslPointer<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free>;

// RFC 7518, section 3.3.
constexpr int kModulusBitsMin = 2048;
// These bound the time of a check.
constexpr int kModulusBitsMax = 8192;
constexpr int kExponentBitsMax = 32;

std::string_view KindFor(std::string_view algorithm) {
  constexpr std::pair<std::string_view, std::string_view> kKinds[] = {
      {"RS256", "RSA"},   {"RS384", "RSA"},    {"RS512", "RSA"},   {"PS256", "RSA"},
      {"PS384", "RSA"},   {"PS512", "RSA"},    {"ES256", "P-256"}, {"ES384", "P-384"},
      {"ES512", "P-521"}, {"EdDSA", "Ed25519"}};
  for (const auto& [name, kind] : kKinds) {
    if (name == algorithm) return kind;
  }
  return "";
}

std::string BytesOf(const Json& key, const char* name) {
  std::string bytes;
  return absl::WebSafeBase64Unescape(TextOf(key, name), &bytes) ? bytes : "";
}

BigNumber BigNumberOf(const Json& key, const char* name) {
  const std::string bytes = BytesOf(key, name);
  return BigNumber(CHECK_NOTNULL(BN_bin2bn(reinterpret_cast<const unsigned char*>(bytes.data()),
                                           static_cast<int>(bytes.size()), nullptr)));
}

rpc::OwnedKey BuildKey(const char* type, const KeyParts& parts) {
  const rpc::OpensslPointer<OSSL_PARAM, OSSL_PARAM_free> built(
      OSSL_PARAM_BLD_to_param(parts.get()));
  const rpc::OpensslPointer<EVP_PKEY_CTX, EVP_PKEY_CTX_free> context(
      EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr));
  EVP_PKEY* key = nullptr;
  if (EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, built.get()) != 1) {
    ERR_clear_error();
    return nullptr;
  }
  return rpc::OwnedKey(key);
}

rpc::OwnedKey PublicKeyOf(const Json& key, const std::string& kind) {
  const KeyParts parts(CHECK_NOTNULL(OSSL_PARAM_BLD_new()));
  if (kind == "RSA") {
    const BigNumber modulus = BigNumberOf(key, "n");
    const BigNumber exponent = BigNumberOf(key, "e");
    const int bits = BN_num_bits(modulus.get());
    const int exponent_bits = BN_num_bits(exponent.get());
    if (bits < kModulusBitsMin || bits > kModulusBitsMax) return nullptr;
    if (exponent_bits < 2 || exponent_bits > kExponentBitsMax) return nullptr;
    OSSL_PARAM_BLD_push_BN(parts.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get());
    OSSL_PARAM_BLD_push_BN(parts.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get());
    return BuildKey("RSA", parts);
  }
  const bool is_edwards = kind == "Ed25519";
  if (!is_edwards && kind != "P-256" && kind != "P-384" && kind != "P-521") return nullptr;
  // 4 marks a point that is not compressed.
  const std::string point =
      is_edwards ? BytesOf(key, "x") : absl::StrCat("\x04", BytesOf(key, "x"), BytesOf(key, "y"));
  OSSL_PARAM_BLD_push_octet_string(parts.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                   point.size());
  if (is_edwards) return BuildKey("ED25519", parts);
  OSSL_PARAM_BLD_push_utf8_string(parts.get(), OSSL_PKEY_PARAM_GROUP_NAME, kind.c_str(), 0);
  return BuildKey("EC", parts);
}

bool IsForSignatures(const Json& key) {
  if (key.contains("use") && TextOf(key, "use") != "sig") return false;
  return !key.contains("key_ops") || std::ranges::contains(TextsIn(key["key_ops"]), "verify");
}

}  // namespace

bool IsAcceptedAlgorithm(std::string_view algorithm) { return !KindFor(algorithm).empty(); }

absl::StatusOr<WebKeys> WebKeys::Parse(std::string_view text) {
  const Json document = ParseJson(text);
  const Json& listed = FieldOf(document, "keys");
  if (!listed.is_array() || listed.size() > kKeysMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the answer is not a JSON web key set of up to ", kKeysMax, " keys"));
  }
  WebKeys set;
  for (const Json& one : listed) {
    if (!IsForSignatures(one)) continue;
    const std::string kind = TextOf(one, "kty") == "RSA" ? "RSA" : TextOf(one, "crv");
    if (rpc::OwnedKey key = PublicKeyOf(one, kind)) {
      set.keys_.push_back({TextOf(one, "kid"), kind, TextOf(one, "alg"), std::move(key)});
    }
  }
  return set;
}

EVP_PKEY* WebKeys::Find(std::string_view id, std::string_view algorithm) const {
  const std::string_view kind = KindFor(algorithm);
  const auto fits = [&](const Key& key) {
    return key.kind == kind && (key.algorithm.empty() || key.algorithm == algorithm) &&
           (id.empty() || key.id == id);
  };
  if (id.empty() && std::ranges::count_if(keys_, fits) > 1) return nullptr;
  const auto found = std::ranges::find_if(keys_, fits);
  return found == keys_.end() ? nullptr : found->key.get();
}

}  // namespace server::oidc
