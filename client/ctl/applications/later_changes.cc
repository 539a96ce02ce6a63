// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/later_changes.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/status.h"
#include "client/ctl/applications/applications.h"
#include "client/ctl/text.h"

namespace client {
namespace {

// The revision of each key. 0 if it does not exist.
using Revisions = std::map<std::string, int64_t>;

// The keys of the plan, and the new ones that it would have deleted.
absl::StatusOr<Revisions> ReadRevisions(const Client& client, const Plan& plan) {
  Revisions all;
  for (const std::string& key : plan.Keys(Plan::kAll)) all[key] = 0;
  const auto note = [&](const datum::config::Change& datum) {
    const bool is_new = datum.mod_revision() > plan.present().revision &&
                        plan.present().Find(datum.key()) == nullptr;
    if (all.contains(datum.key()) ||
        (is_new && plan.owns_prefix() && datum.lease() == 0 && !plan.Excludes(datum.key())))
      all[datum.key()] = datum.mod_revision();
    return false;
  };
  RETURN_IF_ERROR(ReadPrefix(client, plan.prefix(), std::nullopt, note).status());
  return all;
}

// True if a follower of the key may not have had the key as the plan has found it.
bool WasAwaited(const datum::applications::ListResponse& listing, const std::string& key,
                const KeysAtMoment& planned) {
  const datum::config::Change* const datum = planned.Find(key);
  const auto is_above = [&](const std::string& prefix) { return key.starts_with(prefix); };
  for (const auto& member : listing.members()) {
    for (const auto& application : member.applications()) {
      const int64_t accepted = application.report().accepted_revision();
      const bool lacks = datum == nullptr
                             ? application.may_lack_delete()
                             : accepted < datum->mod_revision() || accepted > planned.revision;
      if (lacks && std::ranges::any_of(application.report().prefixes(), is_above)) return true;
    }
  }
  return false;
}

}  // namespace

absl::Status CheckNotReplaced(const Client& client, const Plan& plan, int64_t written,
                              const datum::applications::ListResponse& listing) {
  ASSIGN_OR_RETURN(const Revisions now,
                   WhileBusy(absl::Seconds(1), [&] { return ReadRevisions(client, plan); }));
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
    if (revision != (datum == nullptr ? 0 : datum->mod_revision()) &&
        WasAwaited(listing, key, plan.present()))
      replaced.push_back(key);
  }
  if (replaced.empty()) return absl::OkStatus();
  return absl::AbortedError("somebody has changed " + Examples(replaced) +
                            " again, so the applications may have accepted only that");
}

}  // namespace client
