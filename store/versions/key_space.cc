// SPDX-License-Identifier: Apache-2.0

#include "store/versions/key_space.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "store/index/arena.h"

namespace store {
namespace {

// A scan holds at most this much of the keys that have changed.
constexpr size_t kChangedBytesMax = 8 << 20;

// A key, its version at an old revision, and the change that has replaced that version.
struct ChangedKey {
  std::string_view key;
  Revision version;
  Revision successor;
};

// The change of the number of keys.
int GrowthBy(const Change& change) {
  return change.kind == ChangeKind::kDelete ? -1 : change.creates() ? 1 : 0;
}

absl::StatusOr<Revision> DecodeTombstone(std::string_view bytes) {
  if (bytes.size() != kRevisionBytes) {
    return absl::DataLossError("a tombstone's record has a wrong length");
  }
  return DecodeRevision(bytes.data());
}

}  // namespace

absl::StatusOr<bool> KeySpace::Get(std::string_view key, int64_t at, OnDatum on_datum) const {
  if (!reads_values_) return Find(key, at, on_datum);
  absl::Status read;
  ASSIGN_OR_RETURN(const bool found, Find(key, at, [&](const Datum& datum) {
                     read = WithValue(*state_, datum, on_datum);
                   }));
  RETURN_IF_ERROR(read);
  return found;
}

absl::StatusOr<bool> KeySpace::Find(std::string_view key, int64_t at, OnDatum on_datum) const {
  absl::Status decoded;
  std::optional<Revision> changed_after;
  ASSIGN_OR_RETURN(bool found, state_->Get(Family::kDatum, key, [&](std::string_view bytes) {
    auto datum = DecodeDatum(bytes);
    decoded = datum.status();
    if (!datum.ok()) return;
    if (at == kNewest || datum->mod_revision.main <= at) {
      on_datum(*datum);
    } else {
      changed_after = datum->mod_revision;
    }
  }));
  RETURN_IF_ERROR(decoded);
  if (at == kNewest) return found;
  if (found) {
    if (!changed_after.has_value()) return true;
    return history_.FindAt(*changed_after, at, on_datum);
  }
  Revision deleted_at;
  ASSIGN_OR_RETURN(found, state_->Get(Family::kDeleted, key, [&](std::string_view bytes) {
    auto tombstone = DecodeTombstone(bytes);
    decoded = tombstone.status();
    if (tombstone.ok()) deleted_at = *tombstone;
  }));
  RETURN_IF_ERROR(decoded);
  if (!found || deleted_at.main <= at) return false;
  return history_.FindAt(deleted_at, at, on_datum);
}

absl::Status KeySpace::Scan(const KeyRange& range, int64_t at, VisitDatum visit) const {
  if (range.single) {
    return Get(range.begin, at, [&](const Datum& datum) { visit(range.begin, datum); }).status();
  }
  if (range.empty()) return absl::OkStatus();
  absl::Status read;
  const auto with_value = [&](std::string_view key, const Datum& datum) {
    if (datum.apart_bytes == 0 || !reads_values_) return visit(key, datum);
    bool go_on = false;
    read = WithValue(*state_, datum, [&](const Datum& whole) { go_on = visit(key, whole); });
    return go_on;
  };
  RETURN_IF_ERROR(at == kNewest ? ScanNewest(range, with_value) : ScanPast(range, at, with_value));
  return read;
}

absl::Status KeySpace::ScanNewest(const KeyRange& range, VisitDatum visit) const {
  const std::unique_ptr<Cursor> live = state_->NewCursor(Family::kDatum, range.end);
  for (live->Seek(range.begin); live->Valid(); live->Next()) {
    CountSteps(kDatumSteps);
    ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(live->value()));
    if (!visit(live->key(), datum)) return absl::OkStatus();
  }
  return live->status();
}

int64_t KeySpace::LookupsMax(int64_t at) const {
  // One lookup takes as long as reading about a hundred changes in order. Fewer lookups would not
  // show that many more will follow.
  constexpr int64_t kRevisionsPerLookup = 256;
  // One revision can have all the changes, and a plan must not read them again for each page.
  constexpr int64_t kKeysOfPage = 10'000;
  if (revision_ == 0) return INT64_MAX;
  const int64_t few = counts_ == nullptr ? kKeysOfPage : counts_->block_keys() / 2;
  return std::max(few, (revision_ - at) / kRevisionsPerLookup);
}

absl::Status KeySpace::ScanPast(const KeyRange& range, int64_t at, VisitDatum visit) const {
  int64_t left = LookupsMax(at);
  const auto wastes_time = [&](bool found) { return !found && --left < 0; };
  ASSIGN_OR_RETURN(const auto next, ScanByLookups(range, at, wastes_time, visit));
  if (!next.has_value()) return absl::OkStatus();
  const KeyRange rest = {*next, range.end, false};
  ASSIGN_OR_RETURN(const bool is_done, ScanByChanges(rest, at, visit));
  if (is_done) return absl::OkStatus();
  return ScanByLookups(rest, at, [](bool) { return false; }, visit).status();
}

absl::StatusOr<bool> KeySpace::ScanByChanges(const KeyRange& range, int64_t at,
                                             VisitDatum visit) const {
  Arena texts;
  std::vector<ChangedKey> changed;
  const auto fits = [&] {
    return texts.bytes() + changed.size() * sizeof(ChangedKey) <= kChangedBytesMax;
  };
  const auto note = [&](Revision revision, const Change& change) {
    if (change.previous.main <= at && !change.creates() && range.Contains(change.key))
      changed.push_back({texts.Copy(change.key), change.previous, revision});
    return fits();
  };
  RETURN_IF_ERROR(history_.ForEachChange(at, revision_, note));
  if (!fits()) return false;
  std::ranges::sort(changed, {}, &ChangedKey::key);

  const std::unique_ptr<Cursor> live = state_->NewCursor(Family::kDatum, range.end);
  live->Seek(range.begin);
  bool go_on = true;
  for (auto next = changed.begin(); go_on && (live->Valid() || next != changed.end());) {
    CountSteps(kDatumSteps);
    if (next != changed.end() && (!live->Valid() || next->key <= live->key())) {
      RETURN_IF_ERROR(live->status());
      const auto on_datum = [&](const Datum& past) { go_on = visit(next->key, past); };
      RETURN_IF_ERROR(history_.ReadVersion(next->version, next->successor, on_datum).status());
      ++next;
      continue;
    }
    ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(live->value()));
    if (datum.mod_revision.main <= at) go_on = visit(live->key(), datum);
    live->Next();
  }
  RETURN_IF_ERROR(live->status());
  return true;
}

absl::StatusOr<std::optional<std::string>> KeySpace::ScanByLookups(
    const KeyRange& range, int64_t at, absl::FunctionRef<bool(bool found)> gives_up,
    VisitDatum visit) const {
  const std::unique_ptr<Cursor> live = state_->NewCursor(Family::kDatum, range.end);
  const std::unique_ptr<Cursor> deleted = state_->NewCursor(Family::kDeleted, range.end);
  live->Seek(range.begin);
  deleted->Seek(range.begin);
  for (bool go_on = true; go_on;) {
    // A cursor that has met damage looks like one at its end.
    if (!live->Valid()) RETURN_IF_ERROR(live->status());
    if (!deleted->Valid()) RETURN_IF_ERROR(deleted->status());
    if (!live->Valid() && !deleted->Valid()) break;
    CountSteps(kDatumSteps);
    const int order = !deleted->Valid() ? -1
                      : !live->Valid()  ? 1
                                        : live->key().compare(deleted->key());
    // If the key has a datum, its tombstone is outdated. A compaction has allowed RocksDB to delete
    // it, but it is still visible.
    if (order == 0) deleted->Next();
    Cursor& next = order > 0 ? *deleted : *live;
    Revision changed_at;
    if (order > 0) {
      ASSIGN_OR_RETURN(changed_at, DecodeTombstone(next.value()));
    } else {
      ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(next.value()));
      changed_at = datum.mod_revision;
      if (changed_at.main <= at) go_on = visit(next.key(), datum);
    }
    if (changed_at.main > at) {
      const auto on_datum = [&](const Datum& past) { go_on = visit(next.key(), past); };
      ASSIGN_OR_RETURN(const bool found, history_.FindAt(changed_at, at, on_datum));
      if (go_on && gives_up(found)) return std::string(next.key()) + '\0';
    }
    next.Next();
  }
  return std::nullopt;
}

absl::Status KeySpace::ScanKeys(const KeyRange& range,
                                absl::FunctionRef<void(std::string_view key)> visit) const {
  if (range.empty()) return absl::OkStatus();
  const std::unique_ptr<Cursor> present = state_->NewCursor(Family::kPresence, range.end);
  for (present->Seek(range.begin); present->Valid(); present->Next()) {
    CountSteps(1);
    visit(present->key());
  }
  return present->status();
}

absl::StatusOr<int64_t> KeySpace::Count(const KeyRange& range, int64_t at) const {
  if (counts_ == nullptr || range.single || range.empty() || range.begin.empty()) {
    return CountByReading(range, at);
  }
  const int64_t revision = at == kNewest ? revision_ : at;
  auto whole = counts_->Count(range, revision);
  if (!whole.has_value()) {
    RETURN_IF_ERROR(RecallCounts(revision));
    whole = counts_->Count(range, revision);
  }
  if (!whole.has_value()) return CountByReading(range, at);
  int64_t count = whole->keys;
  ASSIGN_OR_RETURN(const int64_t before, CountPart({range.begin, whole->begin, false}, at));
  count += before;
  if (!whole->end.empty()) {
    ASSIGN_OR_RETURN(const int64_t after, CountPart({whole->end, range.end, false}, at));
    count += after;
  }
  return count;
}

absl::StatusOr<int64_t> KeySpace::CountPart(const KeyRange& range, int64_t at) const {
  // The newest keys can be counted without their datums.
  const auto growth =
      at == kNewest ? std::optional<int64_t>(0) : counts_->Growth(range, at, revision_);
  if (!growth.has_value()) return CountByReading(range, at);
  ASSIGN_OR_RETURN(const int64_t newest, CountByReading(range, kNewest));
  return newest - *growth;
}

absl::Status KeySpace::RecallCounts(int64_t revision) const {
  const std::optional<int64_t> through = counts_->MissingThrough(revision);
  if (!through.has_value()) return absl::OkStatus();
  std::vector<KeyCounts::Event> events;
  size_t bytes = 0;
  const auto note = [&](Revision changed_at, const Change& change) {
    if (GrowthBy(change) == 0) return true;
    events.push_back({changed_at.main, GrowthBy(change), std::string(change.key)});
    return (bytes += events.back().bytes()) <= KeyCounts::kEventBytesMax;
  };
  RETURN_IF_ERROR(history_.ForEachChange(revision, *through, note));
  counts_->RememberBack(revision, *through, std::move(events));
  return absl::OkStatus();
}

absl::StatusOr<int64_t> KeySpace::CountByReading(const KeyRange& range, int64_t at) const {
  int64_t count = 0;
  if (at == kNewest && !range.single) {
    RETURN_IF_ERROR(ScanKeys(range, [&](std::string_view) { ++count; }));
    return count;
  }
  const auto add = [&](std::string_view, const Datum&) {
    ++count;
    return true;
  };
  if (range.single || range.empty()) {
    RETURN_IF_ERROR(WithoutValues().Scan(range, at, add));
    return count;
  }
  int64_t left = LookupsMax(at);
  ASSIGN_OR_RETURN(const auto next,
                   ScanByLookups(range, at, [&](bool) { return --left < 0; }, add));
  if (!next.has_value()) return count;
  ASSIGN_OR_RETURN(count, Count(range, kNewest));
  RETURN_IF_ERROR(history_.ForEachChange(at, revision_, [&](Revision, const Change& change) {
    if (GrowthBy(change) != 0 && range.Contains(change.key)) count -= GrowthBy(change);
    return true;
  }));
  return count;
}

}  // namespace store
