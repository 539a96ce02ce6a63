// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/openssl_error.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <cstdint>
#include <cstring>

#include "absl/strings/str_cat.h"

namespace rpc {

std::string TakeOpensslError() {
  const unsigned long code = ERR_peek_last_error();  // NOLINT: OpenSSL's type
  const char* const reason = ERR_reason_error_string(code);
  ERR_clear_error();
  // OpenSSL's text for an alert ("sslv3 alert ...") does not say that the other side sent it.
  const int alert = ERR_GET_REASON(code) - SSL_AD_REASON_OFFSET;
  if (ERR_GET_LIB(code) == ERR_LIB_SSL && alert >= 0 && alert <= UINT8_MAX && reason != nullptr) {
    constexpr char kAlert[] = " alert ";
    const char* const found = std::strstr(reason, kAlert);
    return absl::StrCat("remote error: tls: ",
                        found == nullptr ? reason : found + std::strlen(kAlert));
  }
  return reason == nullptr ? "unknown error" : reason;
}

}  // namespace rpc
