// SPDX-License-Identifier: Apache-2.0
//
// web_keys.h: an issuer's public keys, from a JSON web key set (RFC 7517).
//
// Threads: any. A set does not change.

#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/auth/jwt_keys.h"

namespace server::oidc {

// False for "none", and for the algorithms with a shared secret.
bool IsAcceptedAlgorithm(std::string_view algorithm);

class WebKeys {
 public:
  static constexpr size_t kKeysMax = 100;

  // Skips keys that are not for signatures, or of an unknown or weak kind (RFC 7517, section 5).
  // Errors: InvalidArgument.
  static absl::StatusOr<WebKeys> Parse(std::string_view text);

  // Null if there is none. Without an id, only one key may fit the algorithm (OpenID Connect Core,
  // section 10.1). So a token never costs more than one check of a signature.
  EVP_PKEY* Find(std::string_view id, std::string_view algorithm) const;
  size_t size() const { return keys_.size(); }

 private:
  struct Key {
    std::string id;
    // "RSA", or the name of a curve.
    std::string kind;
    // Empty: the key fits each algorithm of its kind.
    std::string algorithm;
    std::shared_ptr<EVP_PKEY> key;
  };

  std::vector<Key> keys_;
};

}  // namespace server::oidc
