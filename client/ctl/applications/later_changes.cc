// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/later_changes.h"

#include <algorithm>
#include <map>
#include <set>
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
    if (all.contains(datum.key()) || (plan.owns_prefix() && datum.lease() == 0 &&
                                      datum.mod_revision() > plan.present().revision &&
                                      plan.present().Find(datum.key()) == nullptr))
      all[datum.key()] = datum.mod_revision();
    return false;
  };
  RETURN_IF_ERROR(ReadPrefix(client, plan.prefix(), std::nullopt, note).status());
  return all;
}

// True unless each follower of the key had a revision from `first` to `last`.
bool WasAwaited(const datum::applications::ListResponse& listing, const std::string& key,
                int64_t first, int64_t last) {
  const auto is_above = [&](const std::string& prefix) { return key.starts_with(prefix); };
  for (const auto& member : listing.members()) {
    for (const auto& application : member.applications()) {
      const int64_t accepted = application.report().accepted_revision();
      if ((accepted < first || accepted > last) &&
          std::ranges::any_of(application.report().prefixes(), is_above))
        return true;
    }
  }
  return false;
}

}  // namespace

absl::StatusOr<int64_t> LastChangeOf(const Client& client, const std::string& prefix, int64_t at) {
  datum::config::HistoryRequest request;
  request.set_key(PrefixOf(prefix).key());
  request.set_range_end(PrefixOf(prefix).range_end());
  request.mutable_at()->set_revision(at);
  request.set_limit(1);
  while (true) {
    const auto page = WhileBusy(absl::Seconds(1), [&] { return client.History(request); });
    // A compaction has passed `at`.
    if (absl::IsOutOfRange(page.status())) return 0;
    RETURN_IF_ERROR(page.status());
    if (!page->changes().empty()) return page->changes(0).mod_revision();
    if (page->next().empty()) return 0;
    request.set_page(page->next());
  }
}

absl::Status CheckNotReplaced(const Client& client, const Plan& plan, int64_t written,
                              const datum::applications::ListResponse& listing) {
  ASSIGN_OR_RETURN(const Revisions now,
                   WhileBusy(absl::Seconds(1), [&] { return ReadRevisions(client, plan); }));
  Revisions own;
  for (const std::string& key : plan.Keys(Plan::kChanged)) own[key] = written;
  for (const std::string& key : plan.Keys(Plan::kDeleted)) own[key] = 0;
  const int64_t planned_at = plan.present().revision;
  std::vector<std::string> replaced;
  std::set<int64_t> creations;
  for (const auto& [key, revision] : now) {
    if (own.contains(key)) {
      if (revision != own[key]) replaced.push_back(key);
      continue;
    }
    // An earlier run may have written the key, and the cluster may have undone that run.
    const datum::config::Change* const datum = plan.present().Find(key);
    int64_t changed_at = datum == nullptr ? 0 : datum->mod_revision();
    if (revision == changed_at) continue;
    // One key shows if a revision undoes a delete.
    if (datum == nullptr && creations.insert(revision).second) {
      ASSIGN_OR_RETURN(changed_at, LastChangeOf(client, key, planned_at));
    }
    if (changed_at != 0 && WasAwaited(listing, key, changed_at, planned_at))
      replaced.push_back(key);
  }
  if (replaced.empty()) return absl::OkStatus();
  return absl::AbortedError("somebody has changed " + Examples(replaced) +
                            " again, so the applications may have accepted only that");
}

}  // namespace client
