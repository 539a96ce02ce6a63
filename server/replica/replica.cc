// SPDX-License-Identifier: Apache-2.0

#include "server/replica/replica.h"

#include "server/replica/errors.h"
#include "store/format/errors.h"

namespace server {

// Our libraries look for the first two words of these texts.
absl::Status ErrorOfMode(ReplicaMode mode) {
  if (mode == ReplicaMode::kInCharge) return absl::OkStatus();
  if (mode == ReplicaMode::kFenced) return FromStore(store::ErrorStatus(store::Error::kFenced));
  return absl::FailedPreconditionError(
      "datum: read-only: this server is a standby; until `datumctl standby promote` it serves "
      "watches and serializable reads (--consistency=s)");
}

}  // namespace server
