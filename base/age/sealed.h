// SPDX-License-Identifier: Apache-2.0
//
// sealed.h: a secret as the value of a key. It is a whole age file, binary or with armor.
//
// Threads: any.
// Errors:  none quotes a part of the value.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/age/keys.h"

namespace age {

// True if the value begins like an age file.
bool IsSealed(std::string_view value);

// The result has armor, so that it can live in git. Requires: there is a recipient.
absl::StatusOr<std::string> Seal(const std::vector<Recipient>& recipients, std::string_view plain);

// Requires: there is an identity.
// Errors: InvalidArgument if the value is not sealed; Unauthenticated if no identity fits;
// DataLoss.
absl::StatusOr<std::string> Unseal(const std::vector<Identity>& identities, std::string_view value);

// Checks what can be checked without an identity. age hides who the recipients are.
// Errors: InvalidArgument if the value is not sealed; DataLoss; Unauthenticated for a passphrase.
absl::StatusOr<size_t> CountRecipients(std::string_view value);

}  // namespace age
