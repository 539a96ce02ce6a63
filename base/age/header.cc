// SPDX-License-Identifier: Apache-2.0

#include "base/age/header.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/age/primitives.h"
#include "base/sha256.h"
#include "base/status.h"

namespace age {
namespace {

constexpr size_t kBodyColumns = 64;
// The MAC covers the header up to the end of this mark.
constexpr std::string_view kMacMark = "\n---";

struct Stanza {
  Key share;
  std::string wrapped_key;
};

absl::Status DamagedHeader() { return absl::DataLossError("its age header is damaged"); }

std::string ToBase64(std::string_view bytes) {
  const std::string text = absl::Base64Escape({bytes.data(), bytes.size()});
  return text.substr(0, text.find('='));
}

// age allows only the canonical form, without padding.
absl::StatusOr<std::string> FromBase64(const std::string& text) {
  std::string bytes;
  if (!absl::Base64Unescape(text, &bytes) || ToBase64(bytes) != text) return DamagedHeader();
  return bytes;
}

Key WrappingKey(const Key& shared, const Key& share, const Recipient& recipient) {
  return DeriveKey(BytesOf(shared), BytesOf(share) + BytesOf(recipient.key),
                   "age-encryption.org/v1/X25519");
}

// What follows kMacMark.
std::string MacText(std::string_view file_key, std::string_view covered) {
  const std::string key = BytesOf(DeriveKey(file_key, "", "header"));
  return absl::StrCat(" ", ToBase64(base::HmacSha256(key, covered)), "\n");
}

bool IsArgument(const std::string& word) {
  return !word.empty() && std::ranges::all_of(word, absl::ascii_isgraph);
}

// Returns the stanzas for X25519. The others are for other readers.
absl::StatusOr<std::vector<Stanza>> ParseStanzas(std::string_view header) {
  const std::vector<std::string> lines =
      absl::StrSplit(std::string(header.substr(0, header.find(kMacMark))), '\n');
  if (lines.size() == 1) return DamagedHeader();
  std::vector<Stanza> stanzas;
  for (auto line = lines.begin() + 1; line != lines.end(); ++line) {
    const std::vector<std::string> words = absl::StrSplit(*line, ' ');
    if (words.size() < 2 || words[0] != "->" || !std::ranges::all_of(words, IsArgument)) {
      return DamagedHeader();
    }
    std::string text;
    do {
      ++line;
      if (line == lines.end() || line->size() > kBodyColumns) return DamagedHeader();
      text += *line;
    } while (line->size() == kBodyColumns);
    ASSIGN_OR_RETURN(const std::string body, FromBase64(text));
    if (words[1] == "scrypt") {
      return absl::UnauthenticatedError("it is encrypted with a passphrase; use `age -d` first");
    }
    if (words[1] != "X25519") continue;
    ASSIGN_OR_RETURN(const std::string share, FromBase64(words.back()));
    if (words.size() != 3 || share.size() != kKeyBytes ||
        body.size() != kFileKeyBytes + kTagBytes) {
      return DamagedHeader();
    }
    stanzas.push_back({KeyOf(share), body});
    if (stanzas.size() > kStanzasMax)
      return absl::DataLossError(absl::StrCat("it has more than ", kStanzasMax, " recipients"));
  }
  return stanzas;
}

absl::StatusOr<std::string> Unwrap(const std::vector<Identity>& identities,
                                   const std::vector<Stanza>& stanzas) {
  for (const Identity& identity : identities) {
    const Recipient recipient = RecipientOf(identity);
    for (const Stanza& stanza : stanzas) {
      const std::optional<Key> shared = SharedSecret(identity.key, stanza.share);
      if (!shared.has_value()) return DamagedHeader();
      Cipher cipher(WrappingKey(*shared, stanza.share, recipient));
      if (const auto key = cipher.Open(Nonce{}, stanza.wrapped_key)) return std::string(*key);
    }
  }
  return absl::UnauthenticatedError(identities.empty()
                                        ? "it is encrypted, and no secret key was given"
                                        : "it is encrypted for other keys than the given ones");
}

}  // namespace

absl::StatusOr<std::string> WriteHeader(const std::vector<Recipient>& recipients,
                                        std::string_view file_key) {
  std::string header(kVersionLine);
  for (const Recipient& recipient : recipients) {
    const Key ephemeral = KeyOf(SecretBytes(kKeyBytes));
    const Key share = PublicKey(ephemeral);
    const std::optional<Key> shared = SharedSecret(ephemeral, recipient.key);
    if (!shared.has_value()) {
      return absl::InvalidArgumentError("OpenSSL refuses the key " + TextOf(recipient));
    }
    Cipher cipher(WrappingKey(*shared, share, recipient));
    absl::StrAppend(&header, "-> X25519 ", ToBase64(BytesOf(share)), "\n",
                    ToBase64(cipher.Seal(Nonce{}, file_key)), "\n");
  }
  header += "---";
  return header + MacText(file_key, header);
}

std::optional<size_t> HeaderSize(std::string_view bytes) {
  const size_t mark = bytes.find(kMacMark);
  if (mark == std::string_view::npos) return std::nullopt;
  const size_t end = bytes.find('\n', mark + 1);
  if (end == std::string_view::npos) return std::nullopt;
  return end + 1;
}

absl::StatusOr<std::string> OpenHeader(const std::vector<Identity>& identities,
                                       std::string_view header) {
  ASSIGN_OR_RETURN(const auto stanzas, ParseStanzas(header));
  ASSIGN_OR_RETURN(std::string file_key, Unwrap(identities, stanzas));
  RETURN_IF_ERROR(CheckHeader(file_key, header));
  return file_key;
}

absl::StatusOr<size_t> CountStanzas(std::string_view header) {
  ASSIGN_OR_RETURN(const auto stanzas, ParseStanzas(header));
  return stanzas.size();
}

absl::Status CheckHeader(std::string_view file_key, std::string_view header) {
  const size_t covered = header.find(kMacMark) + kMacMark.size();
  const std::string mac = MacText(file_key, header.substr(0, covered));
  return base::EqualInConstantTime(header.substr(covered), mac) ? absl::OkStatus()
                                                                : DamagedHeader();
}

}  // namespace age
