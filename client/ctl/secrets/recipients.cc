// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/secrets/recipients.h"

#include <algorithm>

#include "base/status.h"
#include "client/ctl/connection/busy.h"

namespace client {

absl::StatusOr<RecipientsByKey> AskRecipients(const Client& client,
                                              const std::vector<std::string>& keys) {
  // Also the longest keys must fit into a request.
  constexpr size_t kKeysPerCall = 250;
  RecipientsByKey found;
  for (size_t first = 0; first < keys.size(); first += kKeysPerCall) {
    datum::policy::CheckRequest request;
    for (size_t i = first; i < std::min(first + kKeysPerCall, keys.size()); ++i) {
      datum::config::Edit* const edit = request.mutable_plan()->add_edits();
      edit->set_key(keys[i]);
      edit->set_action(datum::config::Edit::CHECK);
    }
    const auto answer = WhileBusy(absl::Seconds(1), [&] { return client.PolicyCheck(request); });
    if (absl::IsUnimplemented(answer.status())) break;
    RETURN_IF_ERROR(answer.status());
    for (const auto& sealing : answer->sealings()) {
      for (const std::string& key : sealing.keys())
        found[key].assign(sealing.recipients().begin(), sealing.recipients().end());
    }
  }
  return found;
}

}  // namespace client
