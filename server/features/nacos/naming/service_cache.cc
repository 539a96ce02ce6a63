// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/service_cache.h"

#include <future>
#include <string_view>

#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/nacos.pb.h"
#include "server/features/nacos/listening.h"
#include "server/features/nacos/naming/writes.h"
#include "server/replica/errors.h"
#include "store/ancestry/ancestry.h"
#include "store/kv/view.h"

namespace nacos {

void PermitRead(const Client& client, const std::string& prefix,
                const Client::Done<store::Caller>& done, Reader reader) {
  datum::nacos::ListenRequest request;
  request.add_keys(prefix);
  const char* const method = reader == Reader::kBeat ? kBeatMethod : kListenMethod;
  client.Call<datum::nacos::ListenResponse>(
      method, request,
      [done](const auto& allowed) {
        if (!allowed.ok()) return done(allowed.status());
        done(store::Caller{.user = allowed->user(), .token_revision = allowed->token_revision()});
      },
      reader == Reader::kQuery ? Room::kQuota : Room::kUncounted);
}

size_t ServiceCache::Entry::Bytes() const {
  constexpr size_t kOverhead = 256;
  size_t bytes = 2 * kOverhead + 3 * prefix.size();
  if (service == nullptr) return bytes;
  // A short entry of metadata takes so many times its text.
  bytes += 16 * service->settings_bytes;
  return bytes + service->json_bytes + kOverhead * service->hosts;
}

absl::StatusOr<ServiceRef> ServiceCache::Load(const std::string& prefix,
                                              const Service* earlier) const {
  ServiceRef service;
  bool is_whole = true;
  RETURN_IF_ERROR(
      server::FromStore(state_->WithView([&](const std::shared_ptr<const store::View>& view) {
        ServiceBuilder builder(ServiceId::OfPrefix(prefix), view->numbers.revision, earlier);
        RETURN_IF_ERROR(view->keys().Scan({prefix, EndOfTopic(prefix)}, store::kNewest,
                                          [&](std::string_view key, const store::Datum& datum) {
                                            return is_whole = builder.Add(key, datum.value,
                                                                          datum.mod_revision.main,
                                                                          datum.lease != 0);
                                          }));
        ASSIGN_OR_RETURN(const store::Ancestry ancestry, store::ReadAncestry(*view->reader));
        Service built = builder.Finish();
        built.begun_at_ms = ancestry.begun_at_ms();
        service = std::make_shared<const Service>(std::move(built));
        return absl::OkStatus();
      })));
  LOG_IF_EVERY_N(WARNING, !is_whole, 1000)
      << "list of instances cut prefix=" << base::Quoted(prefix) << " listed=" << service->hosts;
  return service;
}

absl::StatusOr<ServiceRef> ServiceCache::Get(const std::string& prefix) {
  std::unique_lock lock(mutex_);
  const auto [slot, is_new] = by_prefix_.try_emplace(prefix);
  if (is_new) {
    slot->second = entries_.insert(entries_.begin(), {.prefix = prefix, .outdated_at = ++ticks_});
    bytes_ += slot->second->Bytes();
  }
  entries_.splice(entries_.begin(), entries_, slot->second);
  if (entries_.front().is_current) return entries_.front().service;
  const ServiceRef earlier = entries_.front().service;
  const uint64_t outdated_at = entries_.front().outdated_at;
  lock.unlock();
  absl::StatusOr<ServiceRef> loaded = Load(prefix, earlier.get());
  lock.lock();
  if (const auto found = by_prefix_.find(prefix); found != by_prefix_.end() && loaded.ok()) {
    Entry& entry = *found->second;
    bytes_ -= entry.Bytes();
    if (entry.service == nullptr || entry.service->revision < (*loaded)->revision ||
        entry.service->begun_at_ms < (*loaded)->begun_at_ms)
      entry.service = *loaded;
    bytes_ += entry.Bytes();
    entry.is_current |= entry.outdated_at == outdated_at;
  }
  for (; bytes_ > bytes_max_; entries_.pop_back()) {
    bytes_ -= entries_.back().Bytes();
    by_prefix_.erase(entries_.back().prefix);
  }
  return loaded;
}

void ServiceCache::Read(const Client& client, const ServiceId& id,
                        const Client::Done<ServiceRef>& done, Reader reader) {
  const std::string prefix = id.Prefix();
  const auto get = [this, prefix, done](const auto& caller) {
    done(caller.ok() ? Get(prefix) : caller.status());
  };
  PermitRead(client, prefix, get, reader);
}

void ServiceCache::FindInClusters(const Client& client, const ServiceId& id, const Instance& given,
                                  const Client::Done<std::vector<Instance>>& done) {
  // Copies only the address, because no claim covers the memory for copies of the metadata.
  const Instance named = {
      .ip = given.ip, .port = given.port, .cluster = given.cluster, .ephemeral = given.ephemeral};
  const auto find = [named, done](const absl::StatusOr<ServiceRef>& service) {
    // The user may have only the right to write.
    if (!service.ok())
      return IsRefusal(service.status()) ? done(std::vector{named}) : done(service.status());
    std::vector<Instance> found;
    for (const AddressEntry* entry : (*service)->FindInClusters(named)) {
      if (found.size() < kBatchMax)
        found.emplace_back(named).cluster = entry->hosts.front().cluster;
    }
    done(found.empty() ? std::vector{named} : found);
  };
  Read(client, id, find, Reader::kDeregistration);
}

absl::StatusOr<ServiceRef> ServiceCache::Ask(const Client& client, const ServiceId& id) {
  const auto read = std::make_shared<std::promise<absl::StatusOr<ServiceRef>>>();
  Read(client, id, [read](const absl::StatusOr<ServiceRef>& service) { read->set_value(service); });
  return read->get_future().get();
}

void ServiceCache::Outdate(const std::string& prefix) {
  const std::lock_guard lock(mutex_);
  const auto found = by_prefix_.find(prefix);
  if (found == by_prefix_.end()) return;
  found->second->is_current = false;
  found->second->outdated_at = ++ticks_;
}

void ServiceCache::OutdateAll() {
  const std::lock_guard lock(mutex_);
  by_prefix_.clear();
  entries_.clear();
  bytes_ = 0;
}

}  // namespace nacos
