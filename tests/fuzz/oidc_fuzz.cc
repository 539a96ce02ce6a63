// SPDX-License-Identifier: Apache-2.0
//
// Gives random bytes to all that single sign-on reads: its settings, a provider's documents, and
// tokens. No token may be accepted, because the fuzzer has no private key.

#include <cstdint>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "server/auth/oidc/discovery.h"
#include "server/auth/oidc/web_token.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  namespace oidc = server::oidc;
  const std::string text(reinterpret_cast<const char*>(bytes), size);
  for (const auto& issuer : oidc::ParseSettings(text).value_or(oidc::Settings())) {
    CHECK(oidc::IsProtectedUrl(issuer.url) && !issuer.audiences.empty());
  }
  if (const auto discovery = oidc::ParseDiscovery(text, "https://a"); discovery.ok()) {
    CHECK(discovery->keys_url.starts_with("https://"));
  }
  // One object serves as key set, header and claims, so that the fuzzer need not find base64.
  const oidc::WebKeys keys = oidc::WebKeys::Parse(text).value_or(oidc::WebKeys());
  const std::string part = absl::WebSafeBase64Escape(text);
  const std::string signature = absl::WebSafeBase64Escape(std::string(64, '\1'));
  const oidc::IssuerSettings issuer = {
      .url = "https://a", .audiences = {"a"}, .subjects = {{"a", {"a"}}}};
  for (const std::string& form : {text, absl::StrCat(part, ".", part, ".", signature)}) {
    if (const auto token = oidc::WebToken::Parse(form)) {
      CHECK(absl::IsUnauthenticated(token->Check(issuer, keys, 0).status()));
    }
  }
  return 0;
}
