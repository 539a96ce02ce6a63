// SPDX-License-Identifier: Apache-2.0
//
// jwt_keys.h: signs and checks JSON web tokens (RFC 7515, section 5) with keys from files.
//
// Methods (RFC 7518, section 3, and RFC 8037): RS256, RS384, RS512, PS256, PS384, PS512, ES256,
// ES384, ES512, HS256, HS384, HS512, EdDSA.
//
// Threads: any. The files are read again when they have changed.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

// As OpenSSL declares it.
using EVP_PKEY = struct evp_pkey_st;

namespace server {

struct JwtKeyFiles {
  std::string method;
  // PEM files with any number of public keys or certificates. A token is valid with each of them.
  std::vector<std::string> public_keys;
  // A PEM file. For HS...: the secret itself. Empty: tokens are only checked.
  std::string private_key;
};

class JwtKeys {
 public:
  // Errors: InvalidArgument says which option or file is wrong.
  static absl::StatusOr<std::unique_ptr<JwtKeys>> Open(JwtKeyFiles files);
  ~JwtKeys();

  const std::string& method() const { return files_.method; }
  // `unix_seconds`: the present time. Errors: Unknown with etcd's text if there is no private key.
  absl::StatusOr<std::string> Sign(std::string_view text, int64_t unix_seconds) const;
  bool IsSignature(std::string_view signature, std::string_view text, int64_t unix_seconds) const;
  // The number of times that the keys were read.
  uint64_t Generation(int64_t unix_seconds) const;

  // For a public key from elsewhere. False if `method` is not one for such a key.
  static bool IsSignatureBy(EVP_PKEY* key, std::string_view method, std::string_view signature,
                            std::string_view text);

 private:
  struct Method;
  struct Keys;

  JwtKeys(JwtKeyFiles files, const Method* method);
  absl::StatusOr<std::shared_ptr<const Keys>> Load() const;
  // The keys as they are now.
  std::shared_ptr<const Keys> Current(int64_t unix_seconds) const;

  const JwtKeyFiles files_;
  const Method& method_;
  mutable std::mutex mutex_;
  // The fields below are guarded by mutex_.
  mutable std::shared_ptr<const Keys> keys_;
  // Each request reads these two without the lock.
  mutable std::atomic<uint64_t> generation_ = 1;
  mutable std::atomic<int64_t> looked_at_ = 0;
};

}  // namespace server
