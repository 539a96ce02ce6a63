// SPDX-License-Identifier: Apache-2.0
//
// datum_cache.h: a cache of current datums by key, with a memory limit. It also stores which keys
// do not exist.
//
// The cache serves point reads, and puts that need the datum which they replace. It is a
// write-through cache: it has the newest version of a key, or none. It answers only if that version
// is valid at the reader's revision, so it never changes a result.
//
// A key can be in one bucket only, and a bucket fills one cache line of the CPU. So the work of a
// lookup is bounded, whatever keys clients choose. Eviction uses the CLOCK algorithm.
//
// A second instance has the values that are stored apart, by their revision. They never change.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "store/engine/engine.h"

namespace store {

class DatumCache {
 public:
  // The table grows with the datums, up to 64 bytes for each `bytes_per_bucket` of `bytes_max`. A
  // bucket has 7 items.
  explicit DatumCache(size_t bytes_max, size_t bytes_per_bucket = 1024);
  ~DatumCache();

  // Like Reader::Get, for a reader at `revision`. Returns nothing if the cache does not know the
  // answer. `on_value` gets the encoded datum, and may use the cache.
  std::optional<bool> Find(std::string_view key, int64_t revision, OnValue on_value);

  // `key` got this datum at `revision`. An empty string means that the key was deleted.
  // Requires: each change is reported, in order, before a reader has its revision.
  // With an `owner`, the bytes are not copied.
  void Update(std::string_view key, std::string_view datum_bytes, int64_t revision,
              const SharedBytes* owner = nullptr);

  // A reader at `revision` read this datum (an empty string: the key does not exist). It is ignored
  // if a key in the same shard has changed since.
  void Offer(std::string_view key, std::string_view datum_bytes, int64_t revision);

  // Loads the datums of these keys into the CPU's cache. The CPU then waits for all of them at the
  // same time, instead of once in each Find.
  void Prefetch(std::span<const std::string_view> keys);

  // How often Find has known the answer, and how often not.
  struct Uses {
    uint64_t hits = 0;
    uint64_t misses = 0;
  };
  Uses uses() const;

 private:
  class Shard;

  std::vector<std::unique_ptr<Shard>> shards_;
};

}  // namespace store
