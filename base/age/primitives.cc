// SPDX-License-Identifier: Apache-2.0

#include "base/age/primitives.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include <algorithm>

#include "glog/logging.h"

namespace age {
namespace {

using CurveKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using Derivation = std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)>;

const uint8_t* Unsigned(std::string_view bytes) {
  return reinterpret_cast<const uint8_t*>(bytes.data());
}

CurveKey SecretCurveKey(const Key& secret) {
  return {EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, secret.data(), secret.size()),
          EVP_PKEY_free};
}

}  // namespace

Key KeyOf(std::string_view bytes) {
  CHECK_EQ(bytes.size(), kKeyBytes);
  Key key;
  std::ranges::copy(bytes, key.begin());
  return key;
}

std::string BytesOf(const Key& key) { return {key.begin(), key.end()}; }

std::string SecretBytes(size_t count) {
  std::string bytes(count, '\0');
  CHECK_EQ(RAND_priv_bytes(reinterpret_cast<uint8_t*>(bytes.data()), count), 1);
  return bytes;
}

Key PublicKey(const Key& secret) {
  const CurveKey pair = SecretCurveKey(secret);
  Key key;
  size_t size = key.size();
  CHECK(pair != nullptr && EVP_PKEY_get_raw_public_key(pair.get(), key.data(), &size) == 1);
  return key;
}

std::optional<Key> SharedSecret(const Key& secret, const Key& peer) {
  const CurveKey ours = SecretCurveKey(secret);
  const CurveKey theirs(
      EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, peer.data(), peer.size()),
      EVP_PKEY_free);
  const Derivation exchange(EVP_PKEY_CTX_new(ours.get(), nullptr), EVP_PKEY_CTX_free);
  Key shared;
  size_t size = shared.size();
  // OpenSSL refuses a result of all zeros.
  if (EVP_PKEY_derive_init(exchange.get()) == 1 &&
      EVP_PKEY_derive_set_peer(exchange.get(), theirs.get()) == 1 &&
      EVP_PKEY_derive(exchange.get(), shared.data(), &size) == 1) {
    return shared;
  }
  // TLS on this thread would take the error for its own.
  ERR_clear_error();
  return std::nullopt;
}

Key DeriveKey(std::string_view secret, std::string_view salt, std::string_view label) {
  const Derivation hkdf(EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  CHECK_EQ(EVP_PKEY_derive_init(hkdf.get()), 1);
  CHECK_EQ(EVP_PKEY_CTX_set_hkdf_md(hkdf.get(), EVP_sha256()), 1);
  CHECK_EQ(EVP_PKEY_CTX_set1_hkdf_key(hkdf.get(), Unsigned(secret), secret.size()), 1);
  CHECK(salt.empty() || EVP_PKEY_CTX_set1_hkdf_salt(hkdf.get(), Unsigned(salt), salt.size()) == 1);
  CHECK_EQ(EVP_PKEY_CTX_add1_hkdf_info(hkdf.get(), Unsigned(label), label.size()), 1);
  Key key;
  size_t size = key.size();
  CHECK_EQ(EVP_PKEY_derive(hkdf.get(), key.data(), &size), 1);
  return key;
}

struct Cipher::State {
  ~State() { EVP_CIPHER_CTX_free(context); }

  EVP_CIPHER_CTX* const context = EVP_CIPHER_CTX_new();
};

Cipher::Cipher(const Key& key) : key_(key), state_(std::make_unique<State>()) {
  CHECK(state_->context != nullptr);
  CHECK_EQ(EVP_EncryptInit_ex(state_->context, EVP_chacha20_poly1305(), nullptr, nullptr, nullptr),
           1);
}

Cipher::~Cipher() = default;

bool Cipher::Transform(std::string_view bytes) {
  output_.resize(bytes.size() + kTagBytes);
  auto* output = reinterpret_cast<uint8_t*>(output_.data());
  int written = 0;
  CHECK(bytes.empty() ||
        EVP_CipherUpdate(state_->context, output, &written, Unsigned(bytes), bytes.size()) == 1);
  return EVP_CipherFinal_ex(state_->context, output + bytes.size(), &written) == 1;
}

std::string_view Cipher::Seal(const Nonce& nonce, std::string_view plain) {
  CHECK_EQ(EVP_EncryptInit_ex(state_->context, nullptr, nullptr, key_.data(), nonce.data()), 1);
  CHECK(Transform(plain));
  char* tag = output_.data() + plain.size();
  CHECK_EQ(EVP_CIPHER_CTX_ctrl(state_->context, EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag), 1);
  return output_;
}

std::optional<std::string_view> Cipher::Open(const Nonce& nonce, std::string_view sealed) {
  if (sealed.size() < kTagBytes) return std::nullopt;
  const size_t size = sealed.size() - kTagBytes;
  std::string tag(sealed.substr(size));
  CHECK_EQ(EVP_DecryptInit_ex(state_->context, nullptr, nullptr, key_.data(), nonce.data()), 1);
  CHECK_EQ(EVP_CIPHER_CTX_ctrl(state_->context, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()), 1);
  if (Transform(sealed.substr(0, size))) return std::string_view(output_).substr(0, size);
  ERR_clear_error();
  return std::nullopt;
}

}  // namespace age
