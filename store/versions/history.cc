// SPDX-License-Identifier: Apache-2.0

#include "store/versions/history.h"

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/status.h"

namespace store {
namespace {

absl::Status Missing(Revision revision) {
  return absl::DataLossError(
      absl::StrCat("the change at revision ", revision.main, " is missing from the state"));
}

}  // namespace

const Reader& NewestHistoryReader::SourceOf(Family family) const {
  if (base::Planted("history-from-last-batch")) return *view_;
  return family == Family::kRevision || family == Family::kKept ? *newest_ : *view_;
}

absl::StatusOr<bool> History::FindAt(Revision newest, int64_t at, OnDatum on_datum) const {
  Revision revision = newest;
  while (true) {
    Revision previous;
    Revision link;
    bool creates = false;
    absl::Status decoded;
    ASSIGN_OR_RETURN(const bool found, records_->Get(Family::kRevision, RevisionKey(revision),
                                                     [&](std::string_view bytes) {
                                                       auto change = DecodeChange(bytes);
                                                       decoded = change.status();
                                                       if (!change.ok()) return;
                                                       previous = change->previous;
                                                       creates = change->creates();
                                                       link = LinkAfter(change->datum, at);
                                                     }));
    if (!found) return Missing(revision);
    RETURN_IF_ERROR(decoded);
    if (previous.main == 0) return false;
    if (link.main != 0 && link < previous) previous = link;
    if (previous >= revision) {
      return absl::DataLossError(absl::StrCat("the change at revision ", revision.main,
                                              " has a later change as its predecessor"));
    }
    if (previous.main <= at) {
      // The change that precedes a creation is a delete.
      if (creates) return false;
      return ReadVersion(previous, revision, on_datum);
    }
    revision = previous;
  }
}

absl::StatusOr<bool> History::FindReplaced(const Change& change, Revision revision,
                                           OnDatum on_datum) const {
  if (change.previous.main == 0 || change.creates()) return false;
  // A Txn may put a key and then delete it. The datum in between was never visible at a revision.
  if (change.previous.main == revision.main) {
    return FindAt(change.previous, revision.main - 1, on_datum);
  }
  return ReadVersion(change.previous, revision, on_datum);
}

absl::StatusOr<bool> History::ReadVersion(Revision wanted, Revision successor,
                                          OnDatum on_datum) const {
  absl::Status decoded;
  // Read `revision` first. If the version is not there, it was copied to `kept` before it was
  // deleted.
  if (wanted.main >= dropped_to_->load(std::memory_order_acquire)) {
    ASSIGN_OR_RETURN(const bool found, records_->Get(Family::kRevision, RevisionKey(wanted),
                                                     [&](std::string_view bytes) {
                                                       auto change = DecodeChange(bytes);
                                                       decoded = change.status();
                                                       if (change.ok()) on_datum(change->datum);
                                                     }));
    RETURN_IF_ERROR(decoded);
    if (found) return true;
  }
  ASSIGN_OR_RETURN(const bool found, records_->Get(Family::kKept, RevisionKey(successor),
                                                   [&](std::string_view bytes) {
                                                     auto datum = DecodeDatum(bytes);
                                                     decoded = datum.status();
                                                     if (datum.ok()) on_datum(*datum);
                                                   }));
  RETURN_IF_ERROR(decoded);
  if (found) return true;
  return Missing(wanted);
}

absl::Status History::ForEachChange(int64_t revision, int64_t through,
                                    absl::FunctionRef<bool(Revision, const Change&)> visit) const {
  // Without a bound, the cursor leaves the engine's cache as it is.
  const std::unique_ptr<Cursor> changes = records_->NewCursor(Family::kRevision, {});
  for (changes->Seek(RevisionKey({revision + 1, 0})); changes->Valid(); changes->Next()) {
    const Revision changed_at = DecodeRevision(changes->key().data());
    if (changed_at.main > through) break;
    ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
    if (!visit(changed_at, change)) break;
  }
  return changes->status();
}

}  // namespace store
