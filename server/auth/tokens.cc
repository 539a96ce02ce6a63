// SPDX-License-Identifier: Apache-2.0

#include "server/auth/tokens.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "server/auth/jwt_tokens.h"
#include "server/auth/simple_tokens.h"

namespace server {

std::string TokenId(std::string_view signed_part) {
  constexpr size_t kIdBytes = 16;
  return base::HmacSha256(signed_part, "token id").substr(0, kIdBytes);
}

absl::StatusOr<std::shared_ptr<const Tokens>> OpenTokens(const std::string& flag,
                                                         std::chrono::seconds simple_ttl) {
  constexpr std::chrono::seconds kUsualTtl(300);
  // A longer one would overflow in nanoseconds.
  constexpr std::chrono::seconds kTtlMax = std::chrono::years(100);
  constexpr std::string_view kJwt = "jwt,";
  if (flag.empty()) return std::shared_ptr<const Tokens>();
  if (flag == "simple") {
    return std::make_shared<const SimpleTokens>(
        simple_ttl.count() <= 0 ? kUsualTtl : std::min(simple_ttl, kTtlMax));
  }
  if (flag.starts_with(kJwt)) return JwtTokens::Open(flag.substr(kJwt.size()));
  return absl::InvalidArgumentError(absl::StrCat(
      "--auth-token: \"", flag,
      "\" is neither \"simple\" nor \"jwt,sign-method=METHOD,pub-key=FILE,priv-key=FILE\""));
}

}  // namespace server
