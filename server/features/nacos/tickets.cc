// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/tickets.h"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/age/primitives.h"

namespace nacos {
namespace {

// A ticket is "ticket.USER.END.SALT.SEALED". The key depends on all but the last part.
constexpr char kTicketMark[] = "ticket.";
constexpr char kNoTicket[] = "none";
constexpr size_t kTicketBytesMax = 4096;
// bcrypt reads no more. Shorter passwords are padded, which hides their length.
constexpr size_t kPaddedBytes = 72;
constexpr size_t kSaltBytes = 16;

// Each key seals one text, so the nonce is fixed.
age::Cipher TicketCipher(const std::string& hash, const std::string& head) {
  return age::Cipher(age::DeriveKey(hash, head, "nacos ticket"));
}

}  // namespace

std::string Tickets::Seal(const std::string& user, const std::string& password) const {
  const std::string hash = stored_hash(user);
  if (hash.empty() || password.size() > kPaddedBytes) return kNoTicket;
  const std::string head = absl::StrCat(kTicketMark, absl::WebSafeBase64Escape(user), ".",
                                        calendar_ms() + lifetime.count(), ".",
                                        absl::WebSafeBase64Escape(age::SecretBytes(kSaltBytes)));
  std::string text = static_cast<char>(password.size()) + password;
  text.resize(1 + kPaddedBytes);
  text = TicketCipher(hash + secrets().front(), head).Seal({}, text);
  return absl::StrCat(head, ".", absl::WebSafeBase64Escape(text));
}

Credentials Tickets::Open(Credentials given) const {
  const std::string& ticket = given.token;
  if (!ticket.starts_with(kTicketMark) || ticket.size() > kTicketBytesMax) return given;
  const std::vector<absl::string_view> parts = absl::StrSplit(ticket, '.');
  std::string user;
  std::string text;
  int64_t end_ms = 0;
  if (parts.size() != 5 || !absl::WebSafeBase64Unescape(parts[1], &user) ||
      !absl::SimpleAtoi(parts[2], &end_ms) || end_ms <= calendar_ms() ||
      !absl::WebSafeBase64Unescape(parts[4], &text)) {
    return given;
  }
  const std::string hash = stored_hash(user);
  if (hash.empty()) return given;
  for (const std::string& secret : secrets()) {
    age::Cipher cipher = TicketCipher(hash + secret, ticket.substr(0, ticket.rfind('.')));
    const std::optional<std::string_view> opened = cipher.Open({}, text);
    if (!opened || opened->empty()) continue;
    return {
        .user = std::move(user),
        .password = std::string(opened->substr(1, static_cast<unsigned char>(opened->front())))};
  }
  return given;
}

}  // namespace nacos
