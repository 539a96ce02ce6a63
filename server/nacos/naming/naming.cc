// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/naming.h"

#include <string>
#include <utility>
#include <vector>

namespace server::nacos {

Naming::Naming(const NamingParts& given, size_t cache_bytes, int64_t quota_bytes)
    : parts(given),
      cache(parts.state, cache_bytes),
      subscriptions(&cache, parts.state, parts.backend->clock),
      registrar(&parts),
      janitor(&parts, quota_bytes) {}

void Naming::Drop(const std::shared_ptr<Session>& session) {
  subscriptions.Drop(session);
  registrar.Drop(session);
}

void Naming::Stop() {
  janitor.Stop();
  registrar.Stop();
  subscriptions.loop().Stop();
}

void Naming::OnCommit(std::span<const store::WriteOperation> batch) {
  std::vector<std::string> prefixes;
  std::vector<std::string> session_keys;
  for (const store::WriteOperation& write : batch) {
    if (write.family != store::Family::kDatum || !write.key.starts_with(kServicePrefix)) continue;
    const InstanceKey key = InstanceKey::Of(write.key);
    if (prefixes.empty() || prefixes.back() != key.prefix)
      cache.Outdate(prefixes.emplace_back(key.prefix));
    if (key.suffix == kSessionSuffix) session_keys.emplace_back(write.key);
    if (key.suffix == kSessionSuffix || key.suffix == kBeatSuffix || key.suffix == kHealthySuffix)
      janitor.NoteEphemeralChange();
  }
  subscriptions.loop().Tell(std::move(prefixes));
  registrar.loop().Tell(std::move(session_keys));
}

void Naming::OnInstalled() {
  cache.OutdateAll();
  subscriptions.loop().TellAll();
  registrar.loop().TellAll();
}

}  // namespace server::nacos
