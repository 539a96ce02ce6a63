// SPDX-License-Identifier: Apache-2.0
//
// pending_writes.h: the batch that is being built. It can be read together with the state below it.
//
// Later entries, and later operations of a Txn, see the earlier changes through it. Threads: the
// apply thread only.

#pragma once

#include <array>
#include <deque>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "store/engine/engine.h"
#include "store/index/arena.h"

namespace store {

class PendingWrites final : public Reader {
 public:
  // `base` is the state without the batch. It must outlive this.
  explicit PendingWrites(const Reader* base);

  // Returns memory that is valid until Clear.
  char* Allocate(size_t bytes) { return arena_.Allocate(bytes); }
  std::string_view Copy(std::string_view bytes) { return arena_.Copy(bytes); }

  // The views must be valid until Clear. Requires: no cursor of this object is open.
  void Put(Family family, std::string_view key, std::string_view value);
  void Delete(Family family, std::string_view key);

  // The command that is being applied. It may be null.
  void set_command(SharedBytes command) { command_ = std::move(command); }
  // A Put into the family `value`, whose `value` need not stay valid. If the command has little
  // else, the value is not copied: the cache and the watchers share the bytes of the log's entry.
  void PutValue(std::string_view key, std::string_view value);

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override;
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override;

  // All writes, in order.
  std::span<const WriteOperation> operations() const { return operations_; }
  // Approximate memory use.
  size_t bytes() const {
    return arena_.bytes() + shared_bytes_ + operations_.size() * sizeof(WriteOperation);
  }
  // Removes the writes and frees their memory.
  void Clear();

 private:
  friend class PendingLayer;

  struct Newest {
    bool deleted = false;
    std::string_view value;
  };
  using Ordered = absl::btree_map<std::string_view, Newest>;
  // The newest write of each key of one family. Most writes are never read back, so an index is
  // brought up to date only when it is read.
  template <typename Map>
  struct Index {
    const Map& Of(Family family, std::span<const WriteOperation> operations);

    Map map;
    // The number of operations that `map` reflects.
    size_t indexed = 0;
  };

  const Reader* const base_;
  std::vector<WriteOperation> operations_;
  mutable std::array<Index<absl::flat_hash_map<std::string_view, Newest>>, kFamilyCount> by_key_;
  mutable std::array<Index<Ordered>, kFamilyCount> in_order_;
  Arena arena_;
  SharedBytes command_;
  // The owners of values, and the size of these.
  std::deque<SharedBytes> shared_;
  size_t shared_bytes_ = 0;
};

}  // namespace store
