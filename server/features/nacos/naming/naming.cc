// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/naming.h"

#include <string>
#include <utility>
#include <vector>

#include "store/ancestry/ancestry.h"

namespace nacos {

Naming::Naming(const NamingParts& given, size_t cache_bytes,
               const std::vector<std::string>& probe_networks)
    : parts(given),
      cache(parts.state, cache_bytes),
      subscriptions(&cache, parts.state, parts.backend->clock),
      registrar(&parts),
      grace(&parts, &cache),
      janitor(&parts, &grace),
      prober(&parts, probe_networks) {
  subscriptions.loop().Start("nacos pushes");
  registrar.loop().Start("nacos instances");
}

void Naming::Drop(const std::shared_ptr<Session>& session) {
  subscriptions.Drop(session);
  registrar.Drop(session);
}

void Naming::Stop() {
  prober.Stop();
  janitor.Stop();
  registrar.Stop();
  subscriptions.loop().Stop();
}

void Naming::OnCommit(std::span<const store::WriteOperation> batch) {
  std::vector<std::string> prefixes;
  std::vector<std::string> session_keys;
  for (const store::WriteOperation& write : batch) {
    // lastRefTime depends on when the incarnation began. Push all lists again, because clients of
    // an earlier incarnation have ignored the lists with a lower value.
    if (write.family == store::Family::kApplied && write.key == store::kAncestryName) OnInstalled();
    if (write.family != store::Family::kDatum || !write.key.starts_with(kServicePrefix)) continue;
    const InstanceKey key = InstanceKey::Of(write.key);
    if (prefixes.empty() || prefixes.back() != key.prefix)
      cache.Outdate(prefixes.emplace_back(key.prefix));
    if (key.is_of_session()) session_keys.emplace_back(write.key);
    janitor.NoteChange({key.prefix.data(), key.prefix.size() + key.address.size()});
  }
  subscriptions.loop().Tell(std::move(prefixes));
  registrar.loop().Tell(std::move(session_keys));
}

void Naming::OnInstalled() {
  janitor.NoteChange("");
  cache.OutdateAll();
  subscriptions.loop().TellAll();
  registrar.loop().TellAll();
}

}  // namespace nacos
