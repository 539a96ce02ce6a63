// SPDX-License-Identifier: Apache-2.0
//
// recent_keys.h: keys that were changed recently, with their datums, in memory.
//
// Each version stays readable until the object is destroyed, so a reader at an older revision is
// not disturbed. Keys are sorted only when somebody reads a range.
//
// Threads: Add from one thread at a time; everything else from any.

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "store/engine/engine.h"
#include "store/index/arena.h"

namespace store {

// The revision of a reader that wants the newest version.
inline constexpr int64_t kAnyRevision = std::numeric_limits<int64_t>::max();

class RecentKeys {
 public:
  struct Version {
    const Version* older = nullptr;
    int64_t revision = 0;
    bool deleted = false;
    // An encoded datum, or the tombstone of a deleted key.
    std::string_view record;
  };

  struct Key {
    std::string_view text;
    std::atomic<const Version*> newest{nullptr};
    // The records that the engine may have for this key. `Add` decides that with the first change.
    bool has_presence = false;
    bool has_tombstone = false;
    bool has_datum = false;
    Key* next_in_bucket = nullptr;
    const Key* created_before = nullptr;

    // The version that a reader at `revision` sees. Null if it sees no change here.
    const Version* At(int64_t revision) const {
      const Version* version = newest.load(std::memory_order_acquire);
      while (version != nullptr && version->revision > revision) version = version->older;
      return version;
    }
  };

  // `bytes` is the expected size. It decides the size of the hash table.
  explicit RecentKeys(size_t bytes);
  RecentKeys(const RecentKeys&) = delete;
  RecentKeys& operator=(const RecentKeys&) = delete;

  // Takes the writes to `datum`, `deleted` and `presence`, and ignores others. The writes of a
  // batch must be as ChangeWriter makes them.
  void Add(std::span<const WriteOperation> operations);
  // Like Add, for a change that was read back after a start. The engine may already have records of
  // this change or of later ones.
  void AddAgain(const WriteOperation& operation);

  const Version* Find(std::string_view key, int64_t revision) const;

  // Up to `count` keys in order: those from `from` on (or behind it), and below `end` unless that
  // is empty.
  std::vector<const Key*> InOrder(std::string_view from, bool behind, std::string_view end,
                                  size_t count) const;
  // All keys in order. Requires: no Add at the same time.
  std::vector<const Key*> AllInOrder() const;

  bool empty() const { return last_created_.load(std::memory_order_acquire) == nullptr; }
  // Approximate memory use.
  size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  size_t expected_bytes() const { return expected_bytes_; }
  // The number of keys that were created here, minus those that were deleted.
  int64_t keys_added() const { return keys_added_.load(std::memory_order_relaxed); }

 private:
  struct ByText {
    using is_transparent = void;
    static std::string_view Text(const Key* key) { return key->text; }
    static std::string_view Text(std::string_view text) { return text; }
    template <typename A, typename B>
    bool operator()(const A& a, const B& b) const {
      return Text(a) < Text(b);
    }
  };

  std::atomic<Key*>& BucketOf(std::string_view key) const {
    return buckets_[std::hash<std::string_view>()(key) & (buckets_.size() - 1)];
  }
  Key* FindOrCreate(std::string_view key);
  void AddVersion(Key* key, int64_t revision, bool deleted, std::string_view record);
  // The keys that were created after `until`, in order.
  std::vector<const Key*> CreatedAfter(const Key* until) const;

  const size_t expected_bytes_;
  mutable std::vector<std::atomic<Key*>> buckets_;
  Arena arena_;
  std::atomic<size_t> bytes_{0};
  std::atomic<int64_t> keys_added_{0};
  std::atomic<const Key*> last_created_{nullptr};

  mutable std::mutex order_mutex_;
  // Protected by order_mutex_: all keys up to `ordered_to_`.
  mutable absl::btree_set<const Key*, ByText> order_;
  mutable const Key* ordered_to_ = nullptr;
};

// Iterates over the records of one family that recent keys change. For OverlayCursor.
class RecentLayer {
 public:
  RecentLayer(const RecentKeys* keys, Family family, int64_t revision, std::string_view upper_bound)
      : keys_(keys), family_(family), revision_(revision), upper_bound_(upper_bound) {}

  void Seek(std::string_view target);
  void Next();
  bool Valid() const { return version_ != nullptr; }
  std::string_view key() const { return part_[at_]->text; }
  std::string_view value() const;
  bool deleted() const;

 private:
  // Moves on to a key that has a version at `revision_`.
  void SkipInvisible();

  const RecentKeys* keys_;
  Family family_;
  int64_t revision_;
  std::string upper_bound_;
  // The keys are read in parts, each twice as large as the one before.
  std::vector<const RecentKeys::Key*> part_;
  size_t part_max_ = 0;
  size_t at_ = 0;
  const RecentKeys::Version* version_ = nullptr;
};

// The record of `family` that follows from `version`. False if there is none.
bool RecordOf(const RecentKeys::Version& version, Family family, std::string_view* record);

}  // namespace store
