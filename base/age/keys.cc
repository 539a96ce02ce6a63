// SPDX-License-Identifier: Apache-2.0

#include "base/age/keys.h"

#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/age/bech32.h"
#include "base/age/primitives.h"
#include "base/status.h"
#include "base/text_file.h"

namespace age {
namespace {

constexpr size_t kKeyFileBytesMax = 64 << 10;
constexpr char kPublicPrefix[] = "age";
constexpr char kSecretPrefix[] = "age-secret-key-";

// Never quotes the line, because it may be a secret.
const char* WhyNoKey(std::string_view line, bool wants_secret) {
  static constexpr char kMistyped[] = "the key is cut or mistyped, or other text follows it";
  if (line.starts_with(kSecretPrefix)) {
    return wants_secret ? kMistyped
                        : "this is a secret key; `age-keygen -y FILE` prints its public key";
  }
  // The digits of a key have no '1', so a second one ends the name of another type.
  if (line.starts_with("age-plugin-") ||
      (line.starts_with("age1") && line.substr(4, 12).contains('1'))) {
    return "only X25519 keys are supported, not those of plugins; make one with age-keygen";
  }
  if (line.starts_with("age1")) {
    return wants_secret ? "this is a public key; decrypting needs the one with AGE-SECRET-KEY-1"
                        : kMistyped;
  }
  if (line.starts_with("age-encryption.org/") || line.starts_with("-----begin age")) {
    return "this file is encrypted; decrypt it with `age -d` first";
  }
  if (line.starts_with("ssh-") || line.starts_with("ecdsa-") || line.starts_with("-----begin")) {
    return "SSH, PEM and PGP keys are not supported; make a key with age-keygen";
  }
  return wants_secret ? "expected a key that begins with AGE-SECRET-KEY-1"
                      : "expected a key that begins with age1";
}

absl::StatusOr<Key> ParseKey(std::string_view line, bool wants_secret) {
  const auto bytes = DecodeBech32(wants_secret ? kSecretPrefix : kPublicPrefix, line);
  if (!bytes.has_value() || bytes->size() != kKeyBytes) {
    return absl::InvalidArgumentError(WhyNoKey(line, wants_secret));
  }
  // Any secret shows whether a point has a low order.
  if (!wants_secret && !SharedSecret(Key{}, KeyOf(*bytes)).has_value()) {
    return absl::InvalidArgumentError("OpenSSL refuses this key");
  }
  return KeyOf(*bytes);
}

template <typename Kind>
absl::StatusOr<std::vector<Kind>> ReadKeys(const std::string& path, bool wants_secret) {
  std::vector<Kind> keys;
  if (path.empty()) return keys;
  if (absl::StrContains(path, "AGE-SECRET-KEY-1")) {
    return absl::InvalidArgumentError("expected the path of a file, but got a secret key");
  }
  ASSIGN_OR_RETURN(const std::string text, base::ReadTextFile(path, kKeyFileBytesMax));
  int number = 0;
  for (const absl::string_view whole : absl::StrSplit(text, '\n')) {
    ++number;
    const std::string line =
        absl::AsciiStrToLower(absl::StripAsciiWhitespace(whole.substr(0, whole.find('#'))));
    if (line.empty()) continue;
    const absl::StatusOr<Key> key = ParseKey(line, wants_secret);
    if (!key.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ", line ", number, ": ", key.status().message()));
    }
    if (keys.size() == kKeysMax) {
      return absl::InvalidArgumentError(absl::StrCat(path, " has more than ", kKeysMax, " keys"));
    }
    keys.push_back({*key});
  }
  if (keys.empty()) return absl::InvalidArgumentError(path + " has no key");
  return keys;
}

}  // namespace

absl::StatusOr<std::vector<Recipient>> ReadRecipients(const std::string& path) {
  return ReadKeys<Recipient>(path, /*wants_secret=*/false);
}

absl::StatusOr<std::vector<Identity>> ReadIdentities(const std::string& path) {
  return ReadKeys<Identity>(path, /*wants_secret=*/true);
}

Recipient RecipientOf(const Identity& identity) { return {PublicKey(identity.key)}; }

std::string TextOf(const Recipient& recipient) {
  return EncodeBech32(kPublicPrefix, BytesOf(recipient.key));
}

absl::StatusOr<Recipient> ParseRecipient(std::string_view text) {
  ASSIGN_OR_RETURN(const Key key, ParseKey(text, /*wants_secret=*/false));
  return Recipient{key};
}

}  // namespace age
