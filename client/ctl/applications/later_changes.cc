// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/later_changes.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/ctl/applications/applications.h"
#include "client/ctl/text.h"

namespace client {
namespace {

// The revision of each key. 0 if it does not exist.
using Revisions = std::map<std::string, int64_t>;

// The keys of the plan, and the new ones that it would have deleted. Errors: Restored() if another
// write has got the number `written`.
absl::StatusOr<Revisions> ReadRevisions(const Client& client, const Plan& plan, int64_t written) {
  Revisions all;
  std::map<std::string_view, std::string_view> values;
  for (const datum::config::Edit& edit : plan.edits()) {
    all[edit.key()] = 0;
    values[edit.key()] = edit.value();
  }
  bool is_restored = false;
  const auto note = [&](const datum::config::Change& datum) {
    if (datum.mod_revision() == written && values.contains(datum.key()))
      is_restored |= values[datum.key()] != datum.value();
    const bool is_new = datum.mod_revision() > plan.present().revision &&
                        plan.present().Find(datum.key()) == nullptr;
    const bool is_spared =
        plan.Excludes(datum.key()) || (plan.spares_leases() && datum.lease() != 0);
    if (all.contains(datum.key()) || (is_new && plan.owns_prefix() && !is_spared))
      all[datum.key()] = datum.mod_revision();
    return false;
  };
  RETURN_IF_ERROR(ReadPrefix(client, plan.prefix(), std::nullopt, note).status());
  if (is_restored) return Restored();
  return all;
}

absl::StatusOr<Revisions> ReadPatiently(const Client& client, const Plan& plan, int64_t written) {
  constexpr int kTries = 3;
  for (int tries = 1;; ++tries) {
    auto read = WhileBusy(absl::Seconds(1), [&] { return ReadRevisions(client, plan, written); });
    // A compaction can overtake the pages.
    const bool repeats = absl::IsUnavailable(read.status()) || absl::IsOutOfRange(read.status());
    if (tries == kTries || !repeats) return read;
  }
}

// True if a follower of the key may not have had the key as the plan has found it. `planned` is the
// revision of the key then, and `planned_at` that of the store.
bool WasAwaited(const datum::applications::ListResponse& listing, const std::string& key,
                int64_t planned, int64_t planned_at) {
  const auto is_above = [&](const std::string& prefix) { return key.starts_with(prefix); };
  for (const auto& member : listing.members()) {
    for (const auto& application : member.applications()) {
      const int64_t accepted = application.report().accepted_revision();
      const bool lacks = planned == 0 ? application.may_lack_delete()
                                      : accepted < planned || accepted > planned_at;
      if (lacks && std::ranges::any_of(application.report().prefixes(), is_above)) return true;
    }
  }
  return false;
}

}  // namespace

absl::Status Restored() {
  return absl::AbortedError("the cluster was restored, and no longer has this revision");
}

absl::Status CheckNotRestored(const Client& client, const Plan& plan, int64_t written) {
  return ReadPatiently(client, plan, written).status();
}

absl::Status CheckNotReplaced(const Client& client, const Plan& plan, int64_t written,
                              const datum::applications::ListResponse& listing) {
  ASSIGN_OR_RETURN(const Revisions now, ReadPatiently(client, plan, written));
  Revisions own;
  for (const std::string& key : plan.Keys(Plan::kChanged)) own[key] = written;
  for (const std::string& key : plan.Keys(Plan::kDeleted)) own[key] = 0;
  std::vector<std::string> replaced;
  for (const auto& [key, revision] : now) {
    if (own.contains(key)) {
      if (revision != own[key]) replaced.push_back(key);
      continue;
    }
    // An earlier run may have written the key, and the cluster may have undone that run.
    const datum::config::Change* const datum = plan.present().Find(key);
    const int64_t planned = datum == nullptr ? 0 : datum->mod_revision();
    if (revision != planned && WasAwaited(listing, key, planned, plan.present().revision))
      replaced.push_back(key);
  }
  if (replaced.empty()) return absl::OkStatus();
  return absl::AbortedError("somebody has changed " + Examples(replaced) +
                            " again, so the applications may have accepted only that");
}

}  // namespace client
