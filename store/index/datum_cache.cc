// SPDX-License-Identifier: Apache-2.0

#include "store/index/datum_cache.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <functional>
#include <mutex>
#include <new>
#include <string>
#include <utility>

#include "base/prefetch.h"
#include "store/format/datum.h"

namespace store {
namespace {

constexpr size_t kShards = 64;
constexpr size_t kSlots = 7;
// Larger datums are not cached, because they are copied while the shard is locked.
constexpr size_t kItemBytesMax = 256 << 10;
constexpr size_t kPrefetchedBytes = 384;

// A key with its place in the cache. Each part uses other bits of the hash.
struct HashedKey {
  explicit HashedKey(std::string_view key) : text(key), hash(std::hash<std::string_view>()(key)) {}

  size_t shard() const { return hash % kShards; }
  uint8_t tag() const { return static_cast<uint8_t>(hash >> 8); }
  size_t BucketAmong(size_t buckets) const { return (hash >> 32) * buckets >> 32; }

  const std::string_view text;
  const uint64_t hash;
};

// Rounds up as jemalloc does, which has four sizes between two powers of two.
size_t AllocatedBytes(size_t bytes) {
  const size_t step = std::max<size_t>(std::bit_floor(bytes) / 4, 16);
  return (bytes + step - 1) & ~(step - 1);
}

struct Reference {
  SharedBytes owner;
  const char* datum = nullptr;
};

// The head of one allocation. The key and the encoded datum follow it, or a Reference and the key.
struct Item {
  // The datum's revision, or the revision since which the key is known not to exist.
  int64_t revision = 0;
  uint32_t key_bytes : 31 = 0;
  uint32_t is_shared : 1 = 0;
  uint32_t datum_bytes = 0;

  static size_t OwnBytes(std::string_view key, std::string_view datum, const SharedBytes* owner) {
    return AllocatedBytes(sizeof(Item) + key.size() +
                          (owner != nullptr ? sizeof(Reference) : datum.size()));
  }
  static size_t BytesFor(std::string_view key, std::string_view datum, const SharedBytes* owner) {
    // The rest of the log's entry stays too.
    constexpr size_t kOwnerBytes = 96;
    const size_t shared =
        owner != nullptr ? kOwnerBytes + AllocatedBytes((*owner)->capacity() + 1) : 0;
    return OwnBytes(key, datum, owner) + shared;
  }
  size_t bytes() { return BytesFor(key(), datum(), is_shared ? &reference()->owner : nullptr); }
  Reference* reference() { return reinterpret_cast<Reference*>(this + 1); }
  char* content() { return reinterpret_cast<char*>(reference() + is_shared); }
  std::string_view key() { return {content(), key_bytes}; }
  std::string_view datum() {
    return {is_shared ? reference()->datum : content() + key_bytes, datum_bytes};
  }

  struct Free {
    void operator()(Item* item) const {
      if (item->is_shared) std::destroy_at(item->reference());
      ::operator delete(item);
    }
  };
};

struct alignas(64) Bucket {
  std::array<std::unique_ptr<Item, Item::Free>, kSlots> items;
  // A lookup reads only the items that have the tag of its key.
  std::array<uint8_t, kSlots> tags = {};
  // One bit for each slot: Find has returned its item since the clock hand passed.
  uint8_t referenced = 0;

  bool IsReferenced(size_t slot) const { return (referenced >> slot & 1) != 0; }
  bool IsFull() const { return std::find(items.begin(), items.end(), nullptr) == items.end(); }

  std::optional<size_t> SlotOf(const HashedKey& key) const {
    for (size_t slot = 0; slot < kSlots; ++slot) {
      if (tags[slot] == key.tag() && items[slot] && items[slot]->key() == key.text) return slot;
    }
    return std::nullopt;
  }

  // Returns a free slot, or else one whose item should be evicted.
  size_t SlotForNew(const HashedKey& key) {
    const auto free = std::find(items.begin(), items.end(), nullptr);
    if (free != items.end()) return static_cast<size_t>(free - items.begin());
    size_t slot = key.tag() % kSlots;
    for (; IsReferenced(slot); slot = (slot + 1) % kSlots) referenced &= ~(1 << slot);
    return slot;
  }
};

}  // namespace

// Callers hold `mutex`.
class DatumCache::Shard {
 public:
  Shard(size_t bytes_max, size_t bytes_per_bucket)
      : buckets_max_(bytes_max / bytes_per_bucket + 1),
        buckets_(std::allocator<Bucket>().allocate(buckets_max_)),
        bytes_max_(bytes_max - std::min(bytes_max, buckets_max_ * sizeof(Bucket))) {
    std::construct_at(buckets_);
  }
  ~Shard() {
    std::destroy_n(buckets_, used_.load());
    std::allocator<Bucket>().deallocate(buckets_, buckets_max_);
  }

  Item* Find(const HashedKey& key) {
    Bucket& bucket = BucketOf(key);
    const std::optional<size_t> slot = bucket.SlotOf(key);
    if (!slot) return nullptr;
    bucket.referenced |= 1 << *slot;
    return bucket.items[*slot].get();
  }

  void Store(const HashedKey& key, std::string_view datum, int64_t revision,
             const SharedBytes* owner) {
    const size_t bytes = Item::BytesFor(key.text, datum, owner);
    if (bytes > std::min(kItemBytesMax, bytes_max_ / 4)) return Erase(key);
    while (used_ < buckets_max_ && BucketOf(key).IsFull() && !BucketOf(key).SlotOf(key)) Grow();
    Bucket& bucket = BucketOf(key);
    const std::optional<size_t> found = bucket.SlotOf(key);
    const size_t slot = found ? *found : bucket.SlotForNew(key);
    auto& item = bucket.items[slot];
    if (item == nullptr || item->is_shared || owner != nullptr || item->bytes() != bytes) {
      Evict(&bucket, slot);
      while (bytes_ + bytes > bytes_max_) AdvanceHand();
      item.reset(new (::operator new(Item::OwnBytes(key.text, datum, owner))) Item);
      bytes_ += bytes;
    }
    bucket.tags[slot] = key.tag();
    *item = {revision, static_cast<uint32_t>(key.text.size()), owner != nullptr,
             static_cast<uint32_t>(datum.size())};
    char* const after_key = std::copy(key.text.begin(), key.text.end(), item->content());
    if (owner != nullptr) {
      new (item->reference()) Reference{*owner, datum.data()};
    } else {
      std::copy(datum.begin(), datum.end(), after_key);
    }
  }

  void Erase(const HashedKey& key) {
    Bucket& bucket = BucketOf(key);
    if (const std::optional<size_t> slot = bucket.SlotOf(key)) Evict(&bucket, *slot);
  }

  // Needs no lock, because the table never moves.
  void PrefetchBucket(const HashedKey& key) { base::Prefetch(&BucketOf(key)); }

  void PrefetchItem(const HashedKey& key) {
    const Bucket& bucket = BucketOf(key);
    for (size_t slot = 0; slot < kSlots; ++slot) {
      if (bucket.tags[slot] != key.tag() || !bucket.items[slot]) continue;
      base::Prefetch(bucket.items[slot].get(), kPrefetchedBytes);
    }
  }

  std::mutex mutex;
  // The revision of the last change of a key that belongs to this shard.
  int64_t updated_at = 0;
  Uses uses;

 private:
  Bucket& BucketOf(const HashedKey& key) {
    return buckets_[key.BucketAmong(used_.load(std::memory_order_relaxed))];
  }

  // Doubles the part of the table that is in use. The pages of the rest take no memory.
  void Grow() {
    const size_t before = used_;
    const size_t after = std::min(2 * before, buckets_max_);
    std::uninitialized_value_construct(buckets_ + before, buckets_ + after);
    used_ = after;
    // An item moves to the same bucket or a later one, so none is visited twice.
    for (size_t i = before; i-- > 0;) {
      Bucket old = std::exchange(buckets_[i], {});
      for (size_t from = 0; from < kSlots; ++from) {
        if (old.items[from] == nullptr) continue;
        const HashedKey key(old.items[from]->key());
        Bucket& bucket = BucketOf(key);
        const size_t slot = bucket.SlotForNew(key);
        Evict(&bucket, slot);
        bucket.tags[slot] = key.tag();
        bucket.items[slot] = std::move(old.items[from]);
        if (old.IsReferenced(from)) bucket.referenced |= 1 << slot;
      }
    }
  }

  void Evict(Bucket* bucket, size_t slot) {
    if (const auto item = std::move(bucket->items[slot])) bytes_ -= item->bytes();
    bucket->referenced &= ~(1 << slot);
  }

  void AdvanceHand() {
    hand_ = (hand_ + 1) % used_;
    Bucket& bucket = buckets_[hand_];
    for (size_t slot = 0; slot < kSlots; ++slot) {
      if (!bucket.IsReferenced(slot)) Evict(&bucket, slot);
    }
    bucket.referenced = 0;
  }

  const size_t buckets_max_;
  Bucket* const buckets_;
  // Only the first buckets exist. PrefetchBucket reads this without the lock.
  std::atomic<size_t> used_ = 1;
  // The limit for the items, and their size.
  const size_t bytes_max_;
  size_t bytes_ = 0;
  size_t hand_ = 0;
};

DatumCache::DatumCache(size_t bytes_max, size_t bytes_per_bucket) : shards_(kShards) {
  for (auto& shard : shards_)
    shard = std::make_unique<Shard>(bytes_max / kShards, bytes_per_bucket);
}

DatumCache::~DatumCache() = default;

std::optional<bool> DatumCache::Find(std::string_view key, int64_t revision, OnValue on_value) {
  const HashedKey hashed(key);
  Shard& shard = *shards_[hashed.shard()];
  std::unique_lock lock(shard.mutex);
  Item* const item = shard.Find(hashed);
  if (item == nullptr || item->revision > revision) {
    ++shard.uses.misses;
    return std::nullopt;
  }
  ++shard.uses.hits;
  if (item->datum_bytes == 0) return false;
  // `on_value` may wait for the disk, so it runs without the lock.
  const SharedBytes owner = item->is_shared ? item->reference()->owner : nullptr;
  const std::string copy(item->is_shared ? "" : item->datum());
  const std::string_view datum = item->is_shared ? item->datum() : copy;
  lock.unlock();
  on_value(datum);
  return true;
}

void DatumCache::Update(std::string_view key, std::string_view datum_bytes, int64_t revision,
                        const SharedBytes* owner) {
  const HashedKey hashed(key);
  Shard& shard = *shards_[hashed.shard()];
  std::lock_guard lock(shard.mutex);
  shard.updated_at = revision;
  // Most deleted keys are never read again.
  if (datum_bytes.empty()) return shard.Erase(hashed);
  // A smaller entry lies in a slab among short-lived ones, and would keep the whole slab in memory.
  constexpr size_t kSharedBytesMin = 16 << 10;
  shard.Store(hashed, datum_bytes, revision,
              datum_bytes.size() < kSharedBytesMin ? nullptr : owner);
}

void DatumCache::Offer(std::string_view key, std::string_view datum_bytes, int64_t revision) {
  int64_t known_from = revision;
  if (!datum_bytes.empty()) {
    const auto datum = DecodeDatum(datum_bytes);
    if (!datum.ok()) return;
    known_from = datum->mod_revision.main;
  }
  const HashedKey hashed(key);
  Shard& shard = *shards_[hashed.shard()];
  std::lock_guard lock(shard.mutex);
  // The shard does not record which of its keys has changed. It may be this one.
  if (shard.updated_at <= revision) shard.Store(hashed, datum_bytes, known_from, nullptr);
}

void DatumCache::Prefetch(std::span<const std::string_view> keys) {
  const std::vector<HashedKey> hashed(keys.begin(), keys.end());
  for (const HashedKey& key : hashed) shards_[key.shard()]->PrefetchBucket(key);
  for (const HashedKey& key : hashed) {
    Shard& shard = *shards_[key.shard()];
    std::lock_guard lock(shard.mutex);
    shard.PrefetchItem(key);
  }
}

DatumCache::Uses DatumCache::uses() const {
  Uses all;
  for (const std::unique_ptr<Shard>& shard : shards_) {
    std::lock_guard lock(shard->mutex);
    all.hits += shard->uses.hits;
    all.misses += shard->uses.misses;
  }
  return all;
}

}  // namespace store
