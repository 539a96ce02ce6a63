// SPDX-License-Identifier: Apache-2.0

#include "server/config/flag.h"

#include "glog/logging.h"

namespace server {

const std::vector<Flag>& AllFlags() {
  static const auto* const kFlags = [] {
    auto* all = new std::vector<Flag>();
    for (const auto& part :
         {MemberFlags(), ClusterFlags(), DiscoveryFlags(), HttpFlags(), TlsFlags(), AuthFlags(),
          AuditFlags(), BackupFlags(), LimitFlags(), MemoryFlags(), LogFlags(),
          FlagsWithoutEffect()}) {
      all->insert(all->end(), part.begin(), part.end());
    }
    return all;
  }();
  return *kFlags;
}

const Flag* FindFlag(const std::string& name) {
  static const auto* const kByName = [] {
    auto* by_name = new std::map<std::string, const Flag*>();
    for (const Flag& flag : AllFlags()) {
      CHECK(by_name->emplace(flag.name, &flag).second) << flag.name;
    }
    for (const auto& [old_name, new_name] : OldFlagNames()) {
      CHECK(by_name->emplace(old_name, by_name->at(new_name)).second) << old_name;
    }
    return by_name;
  }();
  const auto found = kByName->find(name);
  return found == kByName->end() ? nullptr : found->second;
}

bool IsUsed(const Flag& flag) { return flag.has_effect; }

bool AsksForNothing(const Flag& flag, const std::string& value) {
  if (value.empty() || value == flag.default_text) return true;
  if (flag.value.kind != FlagKind::kBool) return false;
  const auto given = ParseBool(value);
  const auto behaviour = ParseBool(flag.default_text);
  return given.ok() && behaviour.ok() && *given == *behaviour;
}

}  // namespace server
