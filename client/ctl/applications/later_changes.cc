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
#include "store/policy/refusal.h"

namespace client {
namespace {

// Both are 0 if the key does not exist.
struct KeyRevisions {
  int64_t created = 0;
  int64_t changed = 0;
};
using Revisions = std::map<std::string, KeyRevisions>;

// The keys of the plan, and the new ones that it would have deleted. Errors: Restored() if another
// write has got the number `written`.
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
    // A compaction can overtake the pages.
    const bool repeats = absl::IsUnavailable(read.status()) || absl::IsOutOfRange(read.status());
    if (tries == kTries || !repeats) return read;
  }
}

// True if a follower of the key may not have had the key as the plan has found it.
absl::StatusOr<bool> WasAwaited(const Client& client, const Plan& plan, const std::string& key,
                                int64_t created_at, const std::vector<Follower>& followers) {
  const int64_t planned_at = plan.present().revision;
  const datum::config::Change* const datum = plan.present().Find(key);
  int64_t accepted = planned_at;
  bool may_lack_delete = false;
  for (const Follower& one : followers) {
    if (!key.starts_with(one.prefix)) continue;
    accepted = std::min(accepted, one.accepted > planned_at ? 0 : one.accepted);
    may_lack_delete |= one.may_lack_delete || accepted == 0;
  }
  if (datum != nullptr) return accepted < datum->mod_revision();
  if (accepted == planned_at) return false;
  ASSIGN_OR_RETURN(const auto last, LastChangeOf(client, key, "", planned_at));
  if (!last.changes().empty()) return accepted < last.changes(0).mod_revision();
  if (accepted >= last.compact_revision()) return false;
  // A compaction may hide the delete. Only the message then tells an undo from a new key.
  ASSIGN_OR_RETURN(const auto later, LastChangeOf(client, key, "", created_at));
  if (later.changes().empty() || later.compact_revision() >= created_at) return may_lack_delete;
  return later.changes(0).message().starts_with(store::kUndoMessageStart);
}

}  // namespace

absl::StatusOr<datum::config::HistoryResponse> LastChangeOf(const Client& client,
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
                              const std::vector<Follower>& followers) {
  ASSIGN_OR_RETURN(const Revisions now, ReadPatiently(client, plan, written));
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
    // An earlier run may have written the key, and the cluster may have undone that run.
    const datum::config::Change* const datum = plan.present().Find(key);
    if (revision == (datum == nullptr ? 0 : datum->mod_revision())) continue;
    ASSIGN_OR_RETURN(const bool was_awaited,
                     WasAwaited(client, plan, key, revisions.created, followers));
    if (was_awaited) replaced.push_back(key);
  }
  if (replaced.empty()) return absl::OkStatus();
  return absl::AbortedError("somebody has changed " + Examples(replaced) +
                            " again, so the applications may have accepted only that");
}

}  // namespace client
