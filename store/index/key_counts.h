// SPDX-License-Identifier: Apache-2.0
//
// key_counts.h: the number of keys in each part of the key space, so that a count does not read all
// keys.
//
// The keys are divided into blocks of up to about a thousand. A count adds up the whole blocks in
// the range. The caller counts the keys before and after them. A count at an older revision is
// corrected by the creations and deletions since. These are remembered, or read once from the
// history.
//
// Nothing is counted before the first caller asks. Then a background thread counts one block after
// the other. Threads: any.

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "store/format/keys.h"

namespace store {

class KeyCounts {
 public:
  // A new block has about `block_keys` keys. It is divided when it has twice as many.
  explicit KeyCounts(int64_t block_keys) : block_keys_(block_keys) {}

  // True if somebody has asked for a count. Changes must be added from then on.
  bool wanted() const { return wanted_.load(std::memory_order_acquire); }
  // The change at `revision` created the key (1) or deleted it (-1). Revisions ascend.
  void Add(std::string_view key, int64_t revision, int difference);

  // The keys from `begin` up to `end`. An empty `end` means no upper bound.
  struct Counted {
    std::string begin;
    std::string end;
    int64_t keys = 0;
  };
  // Counts the whole blocks in `range` at `revision`. Nothing if there are none, if they are not
  // counted yet, or if `revision` is too old.
  std::optional<Counted> Count(const KeyRange& range, int64_t revision);
  // By how much the number of keys in `range` has grown after revision `from` and up to `to`.
  // Nothing if `from` is too old.
  std::optional<int64_t> Growth(const KeyRange& range, int64_t from, int64_t to) const;

  // The memory for events. A count at a revision before them reads the keys.
  static constexpr size_t kEventBytesMax = 8 << 20;
  struct Event {
    size_t bytes() const { return sizeof(Event) + key.size(); }

    int64_t revision = 0;
    int difference = 0;
    std::string key;
  };
  // If `revision` is too old for Count: the revision up to which the caller should read the
  // creations and deletions since, for RememberBack. Nothing if these are too many to read.
  std::optional<int64_t> MissingThrough(int64_t revision) const;
  // `events`: all creations and deletions after `revision` and up to `through`, in order. The
  // caller may stop as soon as they exceed kEventBytesMax.
  void RememberBack(int64_t revision, int64_t through, std::vector<Event> events);

  // Returns a block that must be counted or divided. The caller counts its first keys, up to
  // block_keys(), at a revision that it reads after this call. Then it calls Divide. `revision`:
  // all later changes will be added.
  int64_t block_keys() const { return block_keys_; }
  struct Task {
    std::string begin;
    std::string end;
  };
  std::optional<Task> NextTask(int64_t revision);
  // At `revision`, there were `keys` keys from `begin` up to `at`. An empty `at` means that these
  // are all keys of the block.
  void Divide(const std::string& begin, const std::string& at, int64_t keys, int64_t revision);

 private:
  static constexpr int64_t kNotCounted = -1;
  using Blocks = absl::btree_map<std::string, int64_t, std::less<>>;

  // What later events have added to this part since `revision`. Requires: mutex_ is held.
  int64_t ChangedSince(int64_t revision, std::string_view begin, std::string_view end) const;
  // These three require that mutex_ is held.
  std::string EndOf(Blocks::const_iterator block) const;
  void ForgetOldestEvent();
  // Makes one block of this and the next, if they have few keys. That invalidates iterators.
  bool JoinWithNext(Blocks::iterator block);

  const int64_t block_keys_;
  std::atomic<bool> wanted_{false};
  mutable std::mutex mutex_;
  // The number of keys of each block, by its first possible key. The first block begins with "".
  Blocks blocks_{{"", kNotCounted}};
  // Blocks that have become too large.
  std::vector<std::string> large_;
  // The newest creations and deletions. All after `remembered_from_` are there.
  std::deque<Event> events_;
  size_t event_bytes_ = 0;
  int64_t remembered_from_ = std::numeric_limits<int64_t>::max();
  // There are too many events since this revision.
  int64_t too_old_ = 0;
};

}  // namespace store
