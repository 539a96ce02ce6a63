// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/later_changes.h"

#include <algorithm>
#include <map>
#include <optional>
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

// The oldest revision that a follower of `key` had accepted before the wait. In a run without a
// write, an application that has come since counts as one that had accepted nothing.
int64_t LeastAccepted(const std::string& key, const Plan& plan, const ListResponse& before,
                      const ListResponse& after) {
  std::map<uint64_t, int64_t> accepted;
  for (const ListResponse* listing : {&after, &before}) {
    for (const MemberApplications& member : listing->members()) {
      for (const Application& one : member.applications()) {
        const auto& report = one.report();
        const auto has_key = [&](const std::string& prefix) { return key.starts_with(prefix); };
        const bool is_known =
            listing == &before && report.accepted_revision() <= plan.present().revision;
        if (std::ranges::any_of(report.prefixes(), has_key))
          accepted[report.id()] = is_known ? report.accepted_revision() : 0;
      }
    }
  }
  int64_t least = plan.present().revision;
  for (const auto& [id, revision] : accepted) least = std::min(least, revision);
  return least;
}

// True if a new key takes back a delete after the revision `accepted`. If a compaction has dropped
// that delete, only an undo counts.
absl::StatusOr<bool> TakesDeleteBack(const Client& client, const Plan& plan, const std::string& key,
                                     int64_t created_at, int64_t accepted) {
  if (accepted == plan.present().revision) return false;
  ASSIGN_OR_RETURN(const auto last, LastChangesOf(client, key, "", plan.present().revision));
  if (!last.changes().empty()) return accepted < last.changes(0).mod_revision();
  ASSIGN_OR_RETURN(const auto creation, LastChangesOf(client, key, "", created_at));
  if (!creation.changes().empty() &&
      creation.changes(0).message().starts_with(store::kUndoMessageStart))
    return true;
  datum::policy::OutcomeRequest request;
  request.set_revision(created_at);
  const auto answer = WhileBusy(absl::Seconds(1), [&] { return client.RolloutOutcome(request); });
  return answer.ok() && answer->outcome().undone_as() == created_at;
}

}  // namespace

absl::StatusOr<datum::config::HistoryResponse> LastChangesOf(const Client& client,
                                                             const std::string& key,
                                                             const std::string& range_end,
                                                             int64_t at) {
  datum::config::HistoryRequest request;
  request.set_key(key);
  request.set_range_end(range_end);
  request.mutable_at()->set_revision(at);
  request.set_limit(1);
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

absl::Status CheckNotReplaced(const Client& client, const Plan& plan, int64_t written,
                              const ListResponse& before) {
  ASSIGN_OR_RETURN(const Revisions now, ReadPatiently(client, plan, written));
  std::optional<ListResponse> after;
  std::map<std::string, int64_t> own;
  for (const std::string& key : plan.Keys(Plan::kChanged)) own[key] = written;
  for (const std::string& key : plan.Keys(Plan::kDeleted)) own[key] = 0;
  std::vector<std::string> replaced;
  for (const auto& [key, revisions] : now) {
    const int64_t revision = revisions.changed;
    if (own.contains(key)) {
      if (revision != own[key]) replaced.push_back(key);
      continue;
    }
    // This command did not write the key. Its change still matters if an application had not
    // accepted the state that the plan has read.
    const datum::config::Change* const datum = plan.present().Find(key);
    if (revision == (datum == nullptr ? 0 : datum->mod_revision())) continue;
    if (!after.has_value())
      after = written != 0 ? before : ListApplications(client, plan.prefix()).value_or(before);
    const int64_t accepted = LeastAccepted(key, plan, before, *after);
    ASSIGN_OR_RETURN(const bool was_awaited,
                     datum != nullptr
                         ? accepted < datum->mod_revision()
                         : TakesDeleteBack(client, plan, key, revisions.created, accepted));
    if (was_awaited) replaced.push_back(key);
  }
  if (replaced.empty()) return absl::OkStatus();
  return absl::AbortedError("somebody has changed " + Examples(replaced) +
                            " again, so the applications may have accepted only that");
}

}  // namespace client
