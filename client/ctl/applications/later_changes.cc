// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/later_changes.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/ctl/applications/applications.h"
#include "client/ctl/connection/busy.h"
#include "client/request.h"
#include "store/policy/refusal.h"

namespace client {
namespace {

using datum::applications::Application;
using datum::applications::ListResponse;
using datum::applications::MemberApplications;

// Both are 0 if the key does not exist.
struct KeyRevisions {
  int64_t created = 0;
  int64_t changed = 0;
};
using Revisions = std::map<std::string, KeyRevisions>;

// Reads the revisions of the plan's keys, and of new keys that the plan would have deleted. Errors:
// Restored() if another write has got the number `written`.
absl::StatusOr<Revisions> ReadRevisions(const Client& client, const Plan& plan, int64_t written) {
  Revisions all;
  std::map<std::string_view, std::string_view> values;
  for (const datum::config::Edit& edit : plan.edits()) {
    all[edit.key()] = {};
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
      all[datum.key()] = {datum.create_revision(), datum.mod_revision()};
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
    // OutOfRange means that a compaction has passed the revision between two pages.
    const bool repeats = absl::IsUnavailable(read.status()) || absl::IsOutOfRange(read.status());
    if (tries == kTries || !repeats) return read;
  }
}

std::set<uint64_t> IdsIn(const ListResponse& listing) {
  std::set<uint64_t> ids;
  for (const MemberApplications& member : listing.members()) {
    ids.insert(member.accepted_ids().begin(), member.accepted_ids().end());
    for (const Application& application : member.applications())
      ids.insert(application.report().id());
  }
  return ids;
}

bool IsUndoOfCluster(const Client& client, int64_t revision) {
  datum::policy::OutcomeRequest request;
  request.set_revision(revision);
  const auto answer = WhileBusy(absl::Seconds(1), [&] { return client.RolloutOutcome(request); });
  return answer.ok() && answer->outcome().undone_as() == revision;
}

}  // namespace

absl::StatusOr<datum::config::HistoryResponse> LastChangesOf(const Client& client,
                                                             const std::string& key,
                                                             const std::string& range_end,
                                                             int64_t at, int limit) {
  datum::config::HistoryRequest request;
  request.set_key(key);
  request.set_range_end(range_end);
  request.mutable_at()->set_revision(at);
  request.set_limit(limit);
  while (true) {
    auto page = WhileBusy(absl::Seconds(1), [&] { return client.History(request); });
    // A compaction has passed `at`.
    if (absl::IsOutOfRange(page.status())) page.emplace().set_compact_revision(at);
    if (!page.ok() || !page->changes().empty() || page->next().empty()) return page;
    request.set_page(page->next());
  }
}

absl::Status Restored() {
  return absl::AbortedError("the cluster was restored, and no longer has this revision");
}

absl::Status CheckNotRestored(const Client& client, const Plan& plan, int64_t written) {
  return ReadPatiently(client, plan, written).status();
}

void LaterChanges::Begin(const ListResponse& listing) {
  seen_ids_ = IdsIn(listing);
  bool is_one_starting = false;
  for (const MemberApplications& member : listing.members()) {
    for (const Application& one : member.applications()) {
      int64_t accepted = one.report().accepted_revision();
      if (accepted > plan_.present().revision) accepted = 0;
      is_one_starting |= accepted == 0;
      for (const std::string& prefix : one.report().prefixes()) {
        Subscribers& subscribers = subscribers_[prefix];
        subscribers.least_accepted = std::min(subscribers.least_accepted, accepted);
        subscribers.may_lack_delete |= one.may_lack_delete();
      }
    }
  }
  if (is_one_starting || plan_.Keys(Plan::kChanged).empty()) ReadDeletes();
}

// Reads the deletes before the wait, because a compaction may drop them meanwhile, and members may
// not set `may_lack_delete` for a new application.
void LaterChanges::ReadDeletes() {
  if (!plan_.owns_prefix()) return;
  const auto keys = PrefixOf(plan_.prefix());
  const auto newest =
      LastChangesOf(client_, keys.key(), keys.range_end(), plan_.present().revision, 1000);
  if (!newest.ok()) return;
  for (const datum::config::Change& change : newest->changes()) {
    if (change.deleted()) deleted_at_.emplace(change.key(), change.mod_revision());
  }
}

void LaterChanges::AddNewApplications(const ListResponse& polled) {
  std::set<uint64_t> ids = IdsIn(polled);
  std::erase_if(ids, [&](uint64_t id) { return !seen_ids_.insert(id).second; });
  const auto take = [&](const ListResponse& listing) {
    for (const MemberApplications& member : listing.members()) {
      for (const Application& one : member.applications()) {
        if (ids.erase(one.report().id()) == 0) continue;
        for (const std::string& prefix : one.report().prefixes())
          subscribers_[prefix].least_accepted = 0;
      }
    }
  };
  take(polled);
  // A poll lists the applications that have accepted only by id, so ask again for their prefixes.
  if (!ids.empty()) take(ListApplications(client_, plan_.prefix(), 0, 0).value_or(ListResponse()));
  if (!ids.empty()) subscribers_[""].least_accepted = 0;
}

absl::StatusOr<bool> LaterChanges::WasAwaited(const std::string& key, int64_t created_at) const {
  const int64_t planned_at = plan_.present().revision;
  int64_t accepted = planned_at;
  bool may_lack_delete = false;
  for (const auto& [prefix, subscribers] : subscribers_) {
    if (!key.starts_with(prefix)) continue;
    accepted = std::min(accepted, subscribers.least_accepted);
    may_lack_delete |= subscribers.may_lack_delete;
  }
  if (const auto* const datum = plan_.present().Find(key)) return accepted < datum->mod_revision();
  if (accepted == planned_at) return false;
  if (deleted_at_.contains(key)) return accepted < deleted_at_.at(key);
  ASSIGN_OR_RETURN(const auto last, LastChangesOf(client_, key, "", planned_at, 1));
  if (!last.changes().empty()) return accepted < last.changes(0).mod_revision();
  if (accepted >= last.compact_revision()) return false;
  // A compaction may have dropped this key's delete. The key counts as awaited only if an undo has
  // created it again, or if that history is gone too and `may_lack_delete` is set.
  ASSIGN_OR_RETURN(const auto later, LastChangesOf(client_, key, "", created_at, 1));
  if (later.changes().empty() || later.compact_revision() >= created_at)
    return may_lack_delete || IsUndoOfCluster(client_, created_at);
  return later.changes(0).message().starts_with(store::kUndoMessageStart);
}

absl::Status LaterChanges::CheckNotReplaced(int64_t written) const {
  ASSIGN_OR_RETURN(const Revisions now, ReadPatiently(client_, plan_, written));
  std::map<std::string, int64_t> own;
  for (const std::string& key : plan_.Keys(Plan::kChanged)) own[key] = written;
  for (const std::string& key : plan_.Keys(Plan::kDeleted)) own[key] = 0;
  std::vector<std::string> replaced;
  for (const auto& [key, revisions] : now) {
    const int64_t revision = revisions.changed;
    if (own.contains(key)) {
      if (revision != own[key]) replaced.push_back(key);
      continue;
    }
    // This command did not write the key. Its change still matters if an application had not
    // accepted the state that the plan has read.
    const datum::config::Change* const datum = plan_.present().Find(key);
    if (revision == (datum == nullptr ? 0 : datum->mod_revision())) continue;
    ASSIGN_OR_RETURN(const bool was_awaited, WasAwaited(key, revisions.created));
    if (was_awaited) replaced.push_back(key);
  }
  if (replaced.empty()) return absl::OkStatus();
  return absl::AbortedError("somebody has changed " + Examples(replaced) +
                            " again, so the applications may have accepted only that");
}

}  // namespace client
