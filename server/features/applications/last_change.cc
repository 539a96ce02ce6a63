// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/last_change.h"

#include <algorithm>
#include <string_view>

#include "base/status.h"

namespace server {

absl::Status UpdateLastChange(const store::View& view, const std::string& prefix,
                              absl::FunctionRef<bool()> is_late, LastChange* known) {
  const std::string end = store::EndOfPrefix(prefix);
  datum::config::HistoryRequest request;
  request.set_key(prefix.empty() ? std::string(1, '\0') : prefix);
  request.set_range_end(end.empty() ? std::string(1, '\0') : end);
  request.set_limit(1);
  datum::config::HistoryResponse history;
  RETURN_IF_ERROR(store::ReadHistory(view, store::Caller::Server(), request, &history));
  LastChange next = {known->revision, view.numbers.revision, known->keys};
  if (!history.changes().empty()) {
    next.revision = std::max(next.revision, history.changes(0).mod_revision());
  }
  const bool has_gap =
      std::max(next.revision, known->seen_at) < view.CompactRevisionOf({prefix, end}) ||
      (history.changes().empty() && !history.next().empty());
  if (has_gap || next.revision > known->revision) {
    next.keys = 0;
    const auto visit = [&](std::string_view, const store::Datum& datum) {
      next.revision = std::max(next.revision, datum.mod_revision.main);
      ++next.keys;
      return !is_late();
    };
    RETURN_IF_ERROR(view.keys().WithoutValues().Scan({prefix, end}, store::kNewest, visit));
    if (is_late()) return absl::DeadlineExceededError("the prefix has too many keys");
  }
  *known = next;
  return absl::OkStatus();
}

}  // namespace server
