// SPDX-License-Identifier: Apache-2.0
//
// recipients.h: asks the cluster for whom the values of keys must be sealed.
//
// Threads: any.
// Errors:  as in client/client.h.

#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"

namespace client {

// Sorted public keys, by the key of the secret.
using RecipientsByKey = std::map<std::string, std::vector<std::string>>;

// Leaves out the keys that no policy seals. It needs the right to read the keys.
absl::StatusOr<RecipientsByKey> AskRecipients(const Client& client,
                                              const std::vector<std::string>& keys);

}  // namespace client
