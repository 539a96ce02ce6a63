// SPDX-License-Identifier: Apache-2.0
//
// keys.h: the X25519 keys of the age format (age-encryption.org/v1), as age-keygen writes them.
//
// Threads: any.
// Errors:  those of the disk; InvalidArgument with the file and the line, and never with a secret.

#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace age {

// The limit for one file, and for one policy.
inline constexpr size_t kKeysMax = 64;

// A public key.
struct Recipient {
  std::array<uint8_t, 32> key{};
};

// A secret key.
struct Identity {
  std::array<uint8_t, 32> key{};
};

// Both read a file with at least one key, and return no keys for an empty `path`.
absl::StatusOr<std::vector<Recipient>> ReadRecipients(const std::string& path);
absl::StatusOr<std::vector<Identity>> ReadIdentities(const std::string& path);

Recipient RecipientOf(const Identity& identity);

// "age1...".
std::string TextOf(const Recipient& recipient);
absl::StatusOr<Recipient> ParseRecipient(std::string_view text);

}  // namespace age
