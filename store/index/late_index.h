// SPDX-License-Identifier: Apache-2.0
//
// late_index.h: an engine that writes the families `datum`, `deleted` and `presence` late.
//
// These families are an index of the family `revision` by key. Keys arrive in random order, and
// writing them in that order is the most expensive part of a put. So new records of the index stay
// in memory first (recent_keys.h). Later, Settle writes the newest record of each key to the engine
// below, in key order. A key that was written a thousand times is then written once.
//
// Crashes: the engine below has a record `settled`, a revision. The index contains all changes up
// to it, and perhaps some later ones. Open reads the later changes back from `revision`. So a flush
// may happen at any moment.
//
// The engine below also stores changes in packs (change_packs.h). Readers see single changes.
//
// Readers get a view, which combines both parts. Threads: Write and NewIndexView from the apply
// thread, for the index; the rest from any. Errors: those of the engine below.

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/engine/engine.h"
#include "store/index/datum_cache.h"
#include "store/index/key_counts.h"
#include "store/index/recent_keys.h"

namespace store {

// The name of the record `settled` in the family `applied`.
inline constexpr std::string_view kSettledName = "settled";

struct LateIndexOptions {
  // Settle is due when the recent keys use this much memory, or less after few writes.
  size_t recent_bytes = 64 << 20;
  // The memory limits of the datum cache, and of the cache for values that are stored apart.
  size_t cache_bytes = 64 << 20;
  size_t value_cache_bytes = 0;
  // Keys are counted in blocks of about this size (key_counts.h).
  int64_t counted_block_keys = 700;
};

// The state after one batch. Threads: any.
class IndexView final : public Reader {
 public:
  // Newer keys come first. Either may be null.
  struct Layers {
    std::shared_ptr<RecentKeys> newest;
    std::shared_ptr<RecentKeys> settling;
  };

  IndexView(std::shared_ptr<const Reader> base, Layers layers, int64_t revision)
      : base_(std::move(base)), layers_(std::move(layers)), revision_(revision) {}

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override;
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override;
  int64_t revision() const { return revision_; }

 private:
  friend class CachedReader;

  // Like Get, but only in the recent keys. Nothing if they do not have this key.
  std::optional<bool> GetRecent(Family family, std::string_view key, OnValue on_value) const;

  const std::shared_ptr<const Reader> base_;
  const Layers layers_;
  const int64_t revision_;
};

class LateIndex final : public Engine {
 public:
  // `revision` is the store's revision in `base`. Errors: DataLoss.
  static absl::StatusOr<std::unique_ptr<LateIndex>> Open(std::unique_ptr<Engine> base,
                                                         int64_t revision,
                                                         const LateIndexOptions& options);

  // Writes all recent records to the engine below. Writers and readers go on meanwhile.
  void Settle();
  // Settles if that is due. True if it was.
  bool SettleIfDue();

  // Calls `work` with the engine below, while nothing is settled. It may replace datums by other
  // encodings of themselves, and erase what no reader needs.
  absl::Status WithSettled(absl::FunctionRef<absl::Status(Engine* settled)> work);

  // Counts a part of the keys if somebody has asked for counts. True if there is more to do.
  absl::StatusOr<bool> CountStep();

  std::shared_ptr<const IndexView> NewIndexView() const;
  DatumCache* cache() { return &cache_; }
  DatumCache* value_cache() { return &value_cache_; }
  KeyCounts* counts() { return &counts_; }

  // Must be called for all changes, in order, before they are written. It is fastest directly after
  // the replaced datums were read.
  void UpdateCache(std::span<const WriteOperation> operations);

  // Between these calls, the changes of the newest revision may come in several calls of Write. The
  // record `settled` may then name that revision too early, until EndParts has settled it.
  void BeginParts();
  void EndParts();
  // Lowers `settled` in a state that has gone back to `revision`.
  static absl::Status Unsettle(Engine* base, int64_t revision);

  // Each call of Write has either no changes of keys, or all records of these changes. The
  // record in `revision` is the first one of each change.
  void Write(std::span<const WriteOperation> operations) override;
  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override;
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override;
  std::shared_ptr<const Reader> NewView() const override { return NewIndexView(); }
  // Also settles. So afterwards nothing is read back from older changes.
  void Flush() override;
  void NoteValuesCached(bool are_cached) override { base_->NoteValuesCached(are_cached); }
  absl::Status damage() const override { return base_->damage(); }
  absl::Status CheckFiles() const override { return base_->CheckFiles(); }
  absl::StatusOr<Scrubbed> ScrubStep(uint64_t bytes_max) override {
    return base_->ScrubStep(bytes_max);
  }
  void Retire() override { base_->Retire(); }
  absl::StatusOr<bool> GetPersisted(Family family, std::string_view key,
                                    OnValue on_value) const override {
    return base_->GetPersisted(family, key, on_value);
  }
  void DropKeysBelow(Family family, std::string_view bound) override {
    base_->DropKeysBelow(family, bound);
  }
  void DropValuesBelow(Family family, std::string_view bound) override {
    base_->DropValuesBelow(family, bound);
  }
  absl::StatusOr<std::vector<Extent>> Extents(Family family) const override {
    return base_->Extents(family);
  }
  absl::StatusOr<bool> Erase(Family family, std::span<const std::string> keys) override {
    return base_->Erase(family, keys);
  }
  void Compact(Family family, uint64_t room_bytes) override { base_->Compact(family, room_bytes); }
  bool Sweep(Family family, uint64_t live_bytes, uint64_t room_bytes) override {
    return base_->Sweep(family, live_bytes, room_bytes);
  }
  bool TidyStep(uint64_t room_bytes) override { return base_->TidyStep(room_bytes); }
  absl::Status Checkpoint(const std::string& directory) override;
  uint64_t PhysicalBytes() const override { return base_->PhysicalBytes(); }
  uint64_t EstimateRecords(Family family) const override;
  // Does not count recent keys.
  uint64_t EstimateBytes(Family family, std::string_view begin,
                         std::string_view end) const override {
    return base_->EstimateBytes(family, begin, end);
  }

 private:
  LateIndex(std::unique_ptr<Engine> base, int64_t revision, const LateIndexOptions& options);

  absl::Status ReadBack(int64_t settled);
  // Tells counts_ which keys were created and deleted.
  void Count(std::span<const WriteOperation> operations);
  void WriteKeys(const RecentKeys& keys);
  std::shared_ptr<RecentKeys> NewLayerAfter(size_t last_bytes) const;
  IndexView::Layers layers() const;

  const std::unique_ptr<Engine> base_;
  const LateIndexOptions options_;
  DatumCache cache_;
  DatumCache value_cache_;
  // The revision of the last change that UpdateCache has seen.
  int64_t cached_revision_ = 0;

  // One Settle at a time.
  std::mutex settle_mutex_;
  mutable std::mutex mutex_;
  // Protected by mutex_. layers_.newest is never null.
  IndexView::Layers layers_;
  // Protected by mutex_: the revision of the newest change in layers_.newest.
  int64_t revision_;
  // Protected by mutex_: revision_ may get more changes.
  bool is_in_parts_ = false;
  KeyCounts counts_;
};

// Reads a view, but looks for datums and values in the caches first. Threads: those of the view.
class CachedReader final : public Reader {
 public:
  // What to do with datums that are not in memory.
  enum class Missing {
    kReadAndCache,
    kRead,
    // Get fails.
    kLeave,
  };

  // Both must outlive this.
  CachedReader(const IndexView* view, LateIndex* index, Missing missing = Missing::kReadAndCache)
      : view_(view), index_(index), cache_(index->cache()), missing_(missing) {}

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override;
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
    return view_->NewCursor(family, upper_bound);
  }

  void set_view(const IndexView* view) { view_ = view; }

 private:
  absl::StatusOr<bool> GetValue(std::string_view key, OnValue on_value) const;

  const IndexView* view_;
  LateIndex* const index_;
  DatumCache* const cache_;
  const Missing missing_;
};

}  // namespace store
