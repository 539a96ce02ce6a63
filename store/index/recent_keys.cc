// SPDX-License-Identifier: Apache-2.0

#include "store/index/recent_keys.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <utility>

#include "base/prefetch.h"
#include "store/format/datum.h"
#include "store/format/keys.h"

namespace store {
namespace {

constexpr size_t kPartMin = 16;
constexpr size_t kPartMax = 1024;
// Most buckets stay empty, so a new key is rarely compared with another one.
constexpr size_t kBytesPerBucket = 128;

size_t CommonBytes(std::string_view a, std::string_view b) {
  const size_t bytes = std::min(a.size(), b.size());
  // Usually all of it is shared.
  if (std::memcmp(a.data(), b.data(), bytes) == 0) return bytes;
  return static_cast<size_t>(std::mismatch(a.begin(), a.begin() + bytes, b.begin()).first -
                             a.begin());
}

// The 8 bytes from `at` on, as a number with the order of the bytes. Missing bytes are 0.
uint64_t WordAt(std::string_view text, size_t at) {
  char word[8] = {};
  std::memcpy(word, text.data() + at, std::min(sizeof word, text.size() - at));
  return DecodeFixed64(word);
}

}  // namespace

bool RecordOf(const RecentKeys::Version& version, Family family, std::string_view* record) {
  if (version.deleted != (family == Family::kDeleted)) return false;
  *record = family == Family::kPresence ? std::string_view() : version.record;
  return true;
}

RecentKeys::RecentKeys(size_t bytes)
    : expected_bytes_(bytes),
      buckets_(std::bit_ceil(std::max<size_t>(bytes / kBytesPerBucket, 16))) {}

void RecentKeys::Add(std::span<const WriteOperation> operations) {
  for (const WriteOperation& operation : operations) {
    if (operation.family == Family::kDatum) base::Prefetch(&BucketOf(operation.key));
  }
  for (const WriteOperation& operation : operations) {
    if (operation.family == Family::kDatum && !operation.is_delete) {
      const int64_t revision = RevisionOf(operation.value).main;
      const bool creates = TimestampOf(operation.value) == 1;
      Key* const key = FindOrCreate(operation.key);
      if (key->newest.load(std::memory_order_relaxed) == nullptr) {
        key->has_datum = key->has_presence = !creates;
      }
      if (creates) keys_added_.fetch_add(1, std::memory_order_relaxed);
      AddVersion(key, revision, /*deleted=*/false, operation.value);
    } else if (operation.family == Family::kDeleted && operation.is_delete) {
      FindOrCreate(operation.key)->has_tombstone = true;
    } else if (operation.family == Family::kDeleted) {
      Key* const key = FindOrCreate(operation.key);
      if (key->newest.load(std::memory_order_relaxed) == nullptr) {
        key->has_datum = key->has_presence = true;
      }
      keys_added_.fetch_sub(1, std::memory_order_relaxed);
      AddVersion(key, DecodeRevision(operation.value.data()).main, /*deleted=*/true,
                 operation.value);
    }
  }
  bytes_.store(arena_.bytes(), std::memory_order_relaxed);
}

void RecentKeys::AddAgain(const WriteOperation& operation) {
  Add({&operation, 1});
  Key* const key = FindOrCreate(operation.key);
  key->has_datum = true;
  key->has_tombstone = true;
  // `presence` is written again.
  key->has_presence = false;
}

RecentKeys::Key* RecentKeys::FindOrCreate(std::string_view text) {
  std::atomic<Key*>& bucket = BucketOf(text);
  Key* const first = bucket.load(std::memory_order_relaxed);
  for (Key* key = first; key != nullptr; key = key->next_in_bucket) {
    if (key->text == text) return key;
  }
  Key* const key = new (arena_.Allocate(sizeof(Key))) Key;
  key->text = arena_.Copy(text);
  key->next_in_bucket = first;
  key->created_before = last_created_.load(std::memory_order_relaxed);
  bucket.store(key, std::memory_order_release);
  last_created_.store(key, std::memory_order_release);
  return key;
}

void RecentKeys::AddVersion(Key* key, int64_t revision, bool deleted, std::string_view record) {
  auto* const version = new (arena_.Allocate(sizeof(Version))) Version;
  version->older = key->newest.load(std::memory_order_relaxed);
  version->revision = revision;
  version->deleted = deleted;
  version->record = arena_.Copy(record);
  key->newest.store(version, std::memory_order_release);
}

const RecentKeys::Version* RecentKeys::Find(std::string_view text, int64_t revision) const {
  const Key* key = BucketOf(text).load(std::memory_order_acquire);
  while (key != nullptr && key->text != text) key = key->next_in_bucket;
  return key == nullptr ? nullptr : key->At(revision);
}

std::vector<const RecentKeys::Key*> RecentKeys::CreatedAfter(const Key* until) const {
  const Key* const last = last_created_.load(std::memory_order_acquire);
  size_t shared_bytes = last == nullptr ? 0 : last->text.size();
  size_t count = 0;
  for (const Key* key = last; key != until; key = key->created_before, ++count) {
    shared_bytes = CommonBytes(last->text.substr(0, shared_bytes), key->text);
  }
  // Most keys differ within the 8 bytes after their common prefix. Comparing these bytes as numbers
  // takes a third of the time.
  std::vector<std::pair<uint64_t, const Key*>> sorted;
  sorted.reserve(count);
  for (const Key* key = last; key != until; key = key->created_before) {
    sorted.emplace_back(WordAt(key->text, shared_bytes), key);
  }
  std::sort(sorted.begin(), sorted.end(), [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first < b.first : a.second->text < b.second->text;
  });
  std::vector<const Key*> keys;
  keys.reserve(count);
  for (const auto& [word, key] : sorted) keys.push_back(key);
  return keys;
}

std::vector<const RecentKeys::Key*> RecentKeys::AllInOrder() const { return CreatedAfter(nullptr); }

std::vector<const RecentKeys::Key*> RecentKeys::InOrder(std::string_view from, bool behind,
                                                        std::string_view end, size_t count) const {
  std::vector<const Key*> keys;
  std::lock_guard<std::mutex> lock(order_mutex_);
  const Key* const last = last_created_.load(std::memory_order_acquire);
  if (last != ordered_to_) {
    for (const Key* key : CreatedAfter(ordered_to_)) order_.insert(key);
    ordered_to_ = last;
  }
  auto at = behind ? order_.upper_bound(from) : order_.lower_bound(from);
  for (; at != order_.end() && keys.size() < count; ++at) {
    if (!end.empty() && (*at)->text >= end) break;
    keys.push_back(*at);
  }
  return keys;
}

void RecentLayer::Seek(std::string_view target) {
  part_max_ = kPartMin;
  part_ = keys_->InOrder(target, /*behind=*/false, upper_bound_, part_max_);
  at_ = 0;
  SkipInvisible();
}

void RecentLayer::Next() {
  ++at_;
  SkipInvisible();
}

void RecentLayer::SkipInvisible() {
  while (true) {
    for (; at_ < part_.size(); ++at_) {
      version_ = part_[at_]->At(revision_);
      if (version_ != nullptr) return;
    }
    version_ = nullptr;
    if (part_.size() < part_max_) return;
    part_max_ = std::min(2 * part_max_, kPartMax);
    part_ = keys_->InOrder(part_.back()->text, /*behind=*/true, upper_bound_, part_max_);
    at_ = 0;
  }
}

std::string_view RecentLayer::value() const {
  std::string_view record;
  RecordOf(*version_, family_, &record);
  return record;
}

bool RecentLayer::deleted() const {
  std::string_view record;
  return !RecordOf(*version_, family_, &record);
}

}  // namespace store
