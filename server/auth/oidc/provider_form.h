// SPDX-License-Identifier: Apache-2.0
//
// provider_form.h: posts a form to the provider as one of Datum's clients.
//
// Threads: any, but no event loop. Errors: Unavailable.

#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/http_client/url_text.h"
#include "server/auth/oidc/issuer.h"

namespace server::oidc {

struct ProviderAnswer {
  std::string body;
  // The code of a refusal (RFC 6749, section 5.2), or empty.
  std::string error;
  // Unauthenticated, with the provider's reason, but without the secrets of the request.
  absl::Status refusal;
};

enum class LoginClient { kBrowser, kDevice };

absl::StatusOr<ProviderAnswer> PostForm(Issuer* issuer, const Discovery& discovery,
                                        LoginClient client, const std::string& url,
                                        const http_client::Query& form);

}  // namespace server::oidc
