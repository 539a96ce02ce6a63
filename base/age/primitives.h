// SPDX-License-Identifier: Apache-2.0
//
// primitives.h: the cryptography that age is made of, from OpenSSL.
//
// Threads: any; one at a time for a Cipher.

#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace age {

inline constexpr size_t kKeyBytes = 32;
inline constexpr size_t kTagBytes = 16;
using Key = std::array<uint8_t, kKeyBytes>;
using Nonce = std::array<uint8_t, 12>;

// Requires: `bytes` has the size of a key.
Key KeyOf(std::string_view bytes);
std::string BytesOf(const Key& key);

std::string SecretBytes(size_t count);

// X25519 (RFC 7748). A peer of low order has no shared secret.
Key PublicKey(const Key& secret);
std::optional<Key> SharedSecret(const Key& secret, const Key& peer);

// HKDF with SHA-256 (RFC 5869).
Key DeriveKey(std::string_view secret, std::string_view salt, std::string_view label);

// ChaCha20-Poly1305 (RFC 8439).
class Cipher {
 public:
  explicit Cipher(const Key& key);
  ~Cipher();

  // Each result is valid until the next call.
  std::string_view Seal(const Nonce& nonce, std::string_view plain);
  std::optional<std::string_view> Open(const Nonce& nonce, std::string_view sealed);

 private:
  struct State;
  bool Transform(std::string_view bytes);

  const Key key_;
  const std::unique_ptr<State> state_;
  std::string output_;
};

}  // namespace age
