// SPDX-License-Identifier: Apache-2.0

#include "base/sha1.h"

#include <openssl/evp.h>

#include "glog/logging.h"

namespace base {

std::array<uint8_t, 20> Sha1(std::string_view bytes) {
  std::array<uint8_t, 20> digest;
  // These hashes protect nothing, so they are also computed where OpenSSL prefers FIPS algorithms.
  CHECK_EQ(
      EVP_Q_digest(nullptr, "SHA1", "-fips", bytes.data(), bytes.size(), digest.data(), nullptr),
      1);
  return digest;
}

}  // namespace base
