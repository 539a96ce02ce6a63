// SPDX-License-Identifier: Apache-2.0

#include "server/auth/root_request.h"

#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "rpc/tls/certificate.h"
#include "server/auth/password.h"

namespace server {

bool IsFromRoot(const rpc::HttpRequest& request, const store::AuthView& users,
                bool has_certificates) {
  const std::string header(request.Find("authorization").value_or(""));
  std::string decoded;
  if (absl::string_view basic = header; absl::ConsumePrefix(&basic, "Basic ")) {
    if (!absl::Base64Unescape(basic, &decoded)) return false;
    const std::pair<std::string, std::string> login =
        absl::StrSplit(decoded, absl::MaxSplits(':', 1));
    const store::AuthView::User* const user = users.Find(login.first);
    return user != nullptr && user->is_admin && IsPassword(login.second, user->record.password());
  }
  if (!has_certificates || request.certificate == nullptr) return false;
  const store::AuthView::User* const user = users.Find(request.certificate->common_name());
  return user != nullptr && user->is_admin;
}

}  // namespace server
