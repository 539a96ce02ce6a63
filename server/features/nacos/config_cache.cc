// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/config_cache.h"

#include <utility>

#include "absl/time/time.h"
#include "proto/etcd/rpc.pb.h"

namespace nacos {
namespace {

// A larger configuration is read by a full Range each time, which bounds the memory of answers.
constexpr size_t kCachedBytesMax = 32 << 10;
constexpr size_t kCachedOverhead = 384;

etcdserverpb::RangeRequest RangeOfConfig(const std::string& key) {
  etcdserverpb::RangeRequest range;
  range.set_key(key);
  range.set_range_end(EndOfConfig(key));
  range.set_with_writer(true);
  return range;
}

}  // namespace

void ConfigCache::Read(const Client& client, const ConfigId& id, Client::Done<StoredRef> done) {
  std::string key = id.Key();
  std::unique_lock lock(mutex_);
  const auto [slot, is_new] = entries_.try_emplace(key);
  if (is_new) slot->second = std::make_shared<Entry>();
  std::shared_ptr<Entry> entry = slot->second;
  if (is_new) Grow(entry.get(), kCachedOverhead + key.size());
  const bool is_known = entry->stored != nullptr;
  lock.unlock();
  if (!is_known) return Load(client, key, std::move(entry), std::move(done));
  const etcdserverpb::RangeRequest range = RangeOfConfig(key);
  // The call keeps the client alive.
  client.Permit(range, [this, &client, key = std::move(key), entry = std::move(entry),
                        done = std::move(done)](const absl::Status& allowed, const rpc::Answer&) {
    if (!allowed.ok()) return done(allowed);
    entry->is_current ? done(entry->stored) : Load(client, key, entry, done);
  });
}

void ConfigCache::Load(const Client& client, const std::string& key, std::shared_ptr<Entry> entry,
                       Client::Done<StoredRef> done) {
  auto take = [this, key_bytes = key.size(), entry = std::move(entry), done = std::move(done)](
                  const absl::StatusOr<etcdserverpb::RangeResponse>& response) {
    if (!response.ok()) return done(response.status());
    auto stored = std::make_shared<Stored>();
    size_t bytes = kCachedOverhead;
    for (const mvccpb::KeyValue& datum : response->kvs()) {
      stored->Add(std::string_view(datum.key()).substr(key_bytes), datum.value(),
                  datum.mod_revision(), datum.written_at_ms());
      bytes += kCachedOverhead + datum.key().size() + datum.value().size();
    }
    for (auto& [suffix, release] : stored->releases) {
      release.http_time = absl::FormatTime(
          "%a, %d %b %Y %H:%M:%S GMT", absl::FromUnixMillis(release.time_ms), absl::UTCTimeZone());
    }
    if (const std::lock_guard lock(mutex_);
        entry->is_current && entry->stored == nullptr && bytes <= kCachedBytesMax) {
      entry->stored = stored;
      Grow(entry.get(), bytes);
    }
    done(std::move(stored));
  };
  client.Call<etcdserverpb::RangeResponse>(kRangeMethod, RangeOfConfig(key), std::move(take));
}

void ConfigCache::Grow(Entry* entry, size_t bytes) {
  entry->bytes += bytes;
  bytes_ += bytes;
  if (bytes_ <= bytes_max_) return;
  // Evicts every other entry, because keeping an order of use would slow each read.
  bool goes = true;
  for (auto next = entries_.begin(); next != entries_.end(); goes = !goes) {
    const auto one = next++;
    if (goes) Erase(one);
  }
}

void ConfigCache::Erase(Entries::iterator entry) {
  entry->second->is_current = false;
  bytes_ -= entry->second->bytes;
  entries_.erase(entry);
}

void ConfigCache::Outdate(std::string_view key) {
  const std::string content_key(ContentKeyOf(key));
  const std::lock_guard lock(mutex_);
  if (const auto found = entries_.find(content_key); found != entries_.end()) Erase(found);
}

void ConfigCache::OutdateAll() {
  const std::lock_guard lock(mutex_);
  for (auto next = entries_.begin(); next != entries_.end();) Erase(next++);
}

}  // namespace nacos
