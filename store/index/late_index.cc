// SPDX-License-Identifier: Apache-2.0

#include "store/index/late_index.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/prefetch.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/engine/overlay_cursor.h"
#include "store/format/datum.h"
#include "store/format/keys.h"
#include "store/index/change_packs.h"

namespace store {
namespace {

// Sorted keys are scattered in memory, so Settle prefetches them. A key's first version follows it.
constexpr size_t kKeysAhead = 8;
constexpr size_t kKeyBytes = 128;
// If the recent keys have grown to this many times their limit, the writer settles them itself.
constexpr size_t kOverdue = 2;
constexpr size_t kRecentBytesMin = 4 << 20;
constexpr size_t kValueBytesPerBucket = 4096;

bool IsIndex(Family family) {
  return family == Family::kDatum || family == Family::kDeleted || family == Family::kPresence;
}

absl::Status NotInMemory() { return absl::UnavailableError(""); }

absl::Status SettledIsDamaged() {
  return absl::DataLossError("the record of the settled revision is damaged");
}

absl::StatusOr<std::optional<int64_t>> ReadSettled(const Engine& base) {
  std::optional<int64_t> settled;
  const auto decode = [&](std::string_view bytes) {
    if (bytes.size() == 8) settled = static_cast<int64_t>(DecodeFixed64(bytes.data()));
  };
  ASSIGN_OR_RETURN(const bool found, base.Get(Family::kApplied, kSettledName, decode));
  if (found && !settled.has_value()) return SettledIsDamaged();
  return settled;
}

void WriteSettled(Engine* base, int64_t revision) {
  std::string bytes;
  AppendFixed64(&bytes, static_cast<uint64_t>(revision));
  const WriteOperation settled{Family::kApplied, false, kSettledName, bytes};
  base->Write({&settled, 1});
}

// A cursor that keeps its view alive.
class ViewCursor final : public Cursor {
 public:
  ViewCursor(std::shared_ptr<const Reader> view, Family family, std::string_view upper_bound)
      : view_(std::move(view)), cursor_(view_->NewCursor(family, upper_bound)) {}

  void Seek(std::string_view target) override { cursor_->Seek(target); }
  void Next() override { cursor_->Next(); }
  bool Valid() const override { return cursor_->Valid(); }
  std::string_view key() const override { return cursor_->key(); }
  std::string_view value() const override { return cursor_->value(); }
  absl::Status status() const override { return cursor_->status(); }

 private:
  const std::shared_ptr<const Reader> view_;
  const std::unique_ptr<Cursor> cursor_;
};

}  // namespace

std::optional<bool> IndexView::GetRecent(Family family, std::string_view key,
                                         OnValue on_value) const {
  for (const RecentKeys* layer : {layers_.newest.get(), layers_.settling.get()}) {
    const RecentKeys::Version* const version =
        layer == nullptr ? nullptr : layer->Find(key, revision_);
    if (version == nullptr) continue;
    std::string_view record;
    if (!RecordOf(*version, family, &record)) return false;
    on_value(record);
    return true;
  }
  return std::nullopt;
}

absl::StatusOr<bool> IndexView::Get(Family family, std::string_view key, OnValue on_value) const {
  if (IsIndex(family)) {
    if (const std::optional<bool> found = GetRecent(family, key, on_value)) return *found;
  }
  return GetUnpacked(*base_, family, key, on_value);
}

std::unique_ptr<Cursor> IndexView::NewCursor(Family family, std::string_view upper_bound) const {
  std::unique_ptr<Cursor> cursor = NewUnpackingCursor(*base_, family, upper_bound);
  if (!IsIndex(family)) return cursor;
  for (const RecentKeys* layer : {layers_.settling.get(), layers_.newest.get()}) {
    if (layer == nullptr || layer->empty()) continue;
    cursor = std::make_unique<OverlayCursor<RecentLayer>>(
        RecentLayer(layer, family, revision_, upper_bound), std::move(cursor));
  }
  return cursor;
}

// Not from the view: a cached datum may refer to a value that the migration has moved since.
absl::StatusOr<bool> CachedReader::GetValue(std::string_view key, OnValue on_value) const {
  if (index_->value_cache()->Find(key, kAnyRevision, on_value).has_value()) return true;
  if (missing_ == Missing::kLeave) return NotInMemory();
  return index_->Get(Family::kValue, key, [&](std::string_view value) {
    if (missing_ == Missing::kReadAndCache) index_->value_cache()->Update(key, value, 0);
    on_value(value);
  });
}

absl::StatusOr<bool> CachedReader::Get(Family family, std::string_view key,
                                       OnValue on_value) const {
  if (family == Family::kValue) return GetValue(key, on_value);
  if (family != Family::kDatum) {
    if (missing_ == Missing::kLeave) return NotInMemory();
    return view_->Get(family, key, on_value);
  }
  if (const auto found = cache_->Find(key, view_->revision_, on_value)) return *found;
  if (const auto found = view_->GetRecent(family, key, on_value)) return *found;
  if (missing_ == Missing::kLeave) return NotInMemory();
  if (missing_ == Missing::kRead) return view_->base_->Get(family, key, on_value);
  auto found = view_->base_->Get(family, key, [&](std::string_view bytes) {
    cache_->Offer(key, bytes, view_->revision_);
    on_value(bytes);
  });
  if (found.ok() && !*found) cache_->Offer(key, {}, view_->revision_);
  return found;
}

LateIndex::LateIndex(std::unique_ptr<Engine> base, int64_t revision,
                     const LateIndexOptions& options)
    : base_(std::move(base)),
      options_(options),
      cache_(options.cache_bytes),
      value_cache_(options.value_cache_bytes, kValueBytesPerBucket),
      layers_{NewLayerAfter(0), nullptr},
      revision_(revision),
      counts_(options.counted_block_keys) {}

absl::StatusOr<std::unique_ptr<LateIndex>> LateIndex::Open(std::unique_ptr<Engine> base,
                                                           int64_t revision,
                                                           const LateIndexOptions& options) {
  ASSIGN_OR_RETURN(const std::optional<int64_t> settled, ReadSettled(*base));
  std::unique_ptr<LateIndex> index(new LateIndex(std::move(base), revision, options));
  if (!settled.has_value()) {
    // The state of an older version of Datum, or of an import: the index is complete.
    WriteSettled(index->base_.get(), revision);
    return index;
  }
  if (*settled > revision) return SettledIsDamaged();
  if (*settled < revision) index->layers_.newest = index->NewLayerAfter(options.recent_bytes);
  RETURN_IF_ERROR(index->ReadBack(*settled));
  return index;
}

absl::Status LateIndex::ReadBack(int64_t settled) {
  const std::unique_ptr<Cursor> changes =
      NewCursor(Family::kRevision, RevisionKey({revision_ + 1, 0}));
  for (changes->Seek(RevisionKey({settled + 1, 0})); changes->Valid(); changes->Next()) {
    ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
    if (change.kind == ChangeKind::kPut) {
      layers_.newest->AddAgain(
          {Family::kDatum, false, change.key, DatumBytesOf(change, changes->value())});
    } else {
      layers_.newest->AddAgain({Family::kDeleted, false, change.key, changes->key()});
    }
  }
  return changes->status();
}

// A layer has its hash table from the start, so its size follows the rate of writes.
std::shared_ptr<RecentKeys> LateIndex::NewLayerAfter(size_t last_bytes) const {
  const size_t least = std::min(kRecentBytesMin, options_.recent_bytes);
  return std::make_shared<RecentKeys>(std::clamp(4 * last_bytes, least, options_.recent_bytes));
}

IndexView::Layers LateIndex::layers() const {
  std::lock_guard<std::mutex> lock(mutex_);
  return layers_;
}

void LateIndex::UpdateCache(std::span<const WriteOperation> operations) {
  for (const WriteOperation& operation : operations) {
    if (operation.family == Family::kRevision) {
      cached_revision_ = DecodeRevision(operation.key.data()).main;
    }
    if (operation.family == Family::kValue)
      value_cache_.Update(operation.key, operation.value, 0, operation.value_owner);
    if (operation.family == Family::kReplaced) value_cache_.Update(operation.key, {}, 0);
    if (operation.family != Family::kDatum) continue;
    if (operation.is_delete && base::Planted("deleted-key-stays-cached")) continue;
    cache_.Update(operation.key, operation.value, cached_revision_);
  }
}

void LateIndex::Write(std::span<const WriteOperation> operations) {
  std::vector<WriteOperation> direct;
  std::vector<WriteOperation> changes;
  changes.reserve(operations.size());
  int64_t revision = 0;
  for (const WriteOperation& operation : operations) {
    if (operation.family == Family::kRevision) {
      revision = DecodeRevision(operation.key.data()).main;
      changes.push_back(operation);
    } else if (!IsIndex(operation.family)) {
      direct.push_back(operation);
    }
  }
  Arena packs;
  PackChanges(changes, &packs, &direct);
  base_->Write(direct);
  if (revision == 0) return;
  CHECK_EQ(revision, cached_revision_) << "UpdateCache must come first";
  bool is_overdue = false;
  {
    std::lock_guard<std::mutex> lock(mutex_);
    layers_.newest->Add(operations);
    if (counts_.wanted()) Count(operations);
    revision_ = revision;
    const RecentKeys& newest = *layers_.newest;
    is_overdue =
        newest.bytes() > kOverdue * std::min(options_.recent_bytes, 4 * newest.expected_bytes());
  }
  if (is_overdue) Settle();
}

void LateIndex::Count(std::span<const WriteOperation> operations) {
  int64_t revision = 0;
  for (const WriteOperation& operation : operations) {
    if (operation.family == Family::kRevision) {
      revision = DecodeRevision(operation.key.data()).main;
    } else if (operation.family == Family::kPresence) {
      counts_.Add(operation.key, revision, operation.is_delete ? -1 : 1);
    }
  }
}

absl::StatusOr<bool> LateIndex::CountStep() {
  if (!counts_.wanted()) return false;
  std::unique_lock<std::mutex> lock(mutex_);
  if (is_in_parts_) return false;
  const std::optional<KeyCounts::Task> task = counts_.NextTask(revision_);
  if (!task.has_value()) return false;
  const auto view = std::make_shared<IndexView>(base_->NewView(), layers_, revision_);
  lock.unlock();
  const std::unique_ptr<Cursor> present = view->NewCursor(Family::kPresence, task->end);
  int64_t keys = 0;
  present->Seek(task->begin);
  for (; present->Valid() && keys < counts_.block_keys(); present->Next()) ++keys;
  RETURN_IF_ERROR(present->status());
  const std::string at(present->Valid() ? present->key() : std::string_view());
  counts_.Divide(task->begin, at, keys, view->revision());
  return true;
}

std::shared_ptr<const IndexView> LateIndex::NewIndexView() const {
  // The engine's view must not be older than the layers: it has the records of former layers.
  std::lock_guard<std::mutex> lock(mutex_);
  return std::make_shared<IndexView>(base_->NewView(), layers_, revision_);
}

absl::StatusOr<bool> LateIndex::Get(Family family, std::string_view key, OnValue on_value) const {
  if (!IsIndex(family)) return GetUnpacked(*base_, family, key, on_value);
  return NewIndexView()->Get(family, key, on_value);
}

std::unique_ptr<Cursor> LateIndex::NewCursor(Family family, std::string_view upper_bound) const {
  if (!IsIndex(family)) return NewUnpackingCursor(*base_, family, upper_bound);
  return std::make_unique<ViewCursor>(NewIndexView(), family, upper_bound);
}

bool LateIndex::SettleIfDue() {
  if (const auto newest = layers().newest; newest->bytes() < newest->expected_bytes()) return false;
  Settle();
  return true;
}

void LateIndex::Settle() {
  std::lock_guard<std::mutex> one(settle_mutex_);
  std::shared_ptr<const RecentKeys> keys;
  int64_t revision = 0;
  {
    auto next = NewLayerAfter(layers().newest->bytes());
    std::lock_guard<std::mutex> lock(mutex_);
    if (layers_.newest->empty() || layers_.settling != nullptr) return;
    layers_.settling = std::exchange(layers_.newest, std::move(next));
    keys = layers_.settling;
    revision = revision_;
  }
  WriteKeys(*keys);
  WriteSettled(base_.get(), base::Planted("settled-too-much") ? revision + 1 : revision);
  // A damaged engine ignores writes. Views that are made before the state counts as lost still need
  // these keys.
  if (!base_->damage().ok()) return;
  std::lock_guard<std::mutex> lock(mutex_);
  layers_.settling = nullptr;
}

void LateIndex::BeginParts() {
  std::lock_guard<std::mutex> lock(mutex_);
  is_in_parts_ = true;
}

void LateIndex::EndParts() {
  Settle();
  std::lock_guard<std::mutex> lock(mutex_);
  is_in_parts_ = false;
}

absl::Status LateIndex::Unsettle(Engine* base, int64_t revision) {
  ASSIGN_OR_RETURN(const std::optional<int64_t> settled, ReadSettled(*base));
  if (settled > revision) WriteSettled(base, revision);
  return absl::OkStatus();
}

void LateIndex::WriteKeys(const RecentKeys& keys) {
  const std::vector<const RecentKeys::Key*> in_order = keys.AllInOrder();
  std::vector<WriteOperation> datums;
  std::vector<WriteOperation> presence;
  std::vector<WriteOperation> tombstones;
  datums.reserve(in_order.size());
  for (size_t i = 0; i < in_order.size(); ++i) {
    if (i + kKeysAhead < in_order.size()) base::Prefetch(in_order[i + kKeysAhead], kKeyBytes);
    const RecentKeys::Key* const key = in_order[i];
    const RecentKeys::Version* const version = key->At(kAnyRevision);
    if (version == nullptr) continue;
    if (version->deleted) {
      if (key->has_datum) {
        datums.push_back({Family::kDatum, true, key->text, {}});
        presence.push_back({Family::kPresence, true, key->text, {}});
      }
      tombstones.push_back({Family::kDeleted, false, key->text, version->record});
    } else {
      datums.push_back({Family::kDatum, false, key->text, version->record});
      if (!key->has_presence) presence.push_back({Family::kPresence, false, key->text, {}});
      if (key->has_tombstone) tombstones.push_back({Family::kDeleted, true, key->text, {}});
    }
  }
  base_->WriteInParts(tombstones);
  base_->WriteInParts(presence);
  base_->WriteInParts(datums);
}

absl::Status LateIndex::WithSettled(absl::FunctionRef<absl::Status(Engine* settled)> work) {
  std::lock_guard<std::mutex> one(settle_mutex_);
  return work(base_.get());
}

void LateIndex::Flush() {
  Settle();
  base_->Flush();
}

absl::Status LateIndex::Checkpoint(const std::string& directory) {
  Settle();
  return base_->Checkpoint(directory);
}

uint64_t LateIndex::EstimateRecords(Family family) const {
  auto records = static_cast<int64_t>(base_->EstimateRecords(family));
  if (family != Family::kPresence) return static_cast<uint64_t>(records);
  const IndexView::Layers recent = layers();
  records += recent.newest->keys_added();
  if (recent.settling != nullptr) records += recent.settling->keys_added();
  return static_cast<uint64_t>(std::max<int64_t>(records, 0));
}

}  // namespace store
