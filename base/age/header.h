// SPDX-License-Identifier: Apache-2.0
//
// header.h: the text at the start of an age file, which has the file's key for each recipient.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/age/keys.h"

namespace age {

inline constexpr std::string_view kVersionLine = "age-encryption.org/v1\n";
inline constexpr size_t kFileKeyBytes = 16;
// A reader tries each stanza with each of its identities.
inline constexpr size_t kStanzasMax = 256;

// Errors: InvalidArgument for a key that ReadRecipients refuses.
absl::StatusOr<std::string> WriteHeader(const std::vector<Recipient>& recipients,
                                        std::string_view file_key);

// The size of the header that `bytes` begin with, if they have its end.
std::optional<size_t> HeaderSize(std::string_view bytes);

// Returns the file's key. Requires: `header` begins with kVersionLine, and has its HeaderSize.
// Errors: Unauthenticated if no identity fits; DataLoss.
absl::StatusOr<std::string> OpenHeader(const std::vector<Identity>& identities,
                                       std::string_view header);

// The number of stanzas for X25519. Requirements and errors are those of OpenHeader.
absl::StatusOr<size_t> CountStanzas(std::string_view header);

// Checks the MAC. Requires the same `header` as OpenHeader. Errors: DataLoss.
absl::Status CheckHeader(std::string_view file_key, std::string_view header);

}  // namespace age
