// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/earlier_leases.h"

#include <algorithm>
#include <map>
#include <utility>

#include "server/nacos/naming/instance.h"

namespace server::nacos {
namespace {

// A living connection would have renewed its lease long before. Several looks are still left.
constexpr int64_t kNeglectedTtl = 25;

bool IsOnlyOfOthers(const State& state, const std::string& key, int64_t own_lease) {
  const auto keys = KeysOfAddress(state, key);
  return !keys.empty() && !keys.contains(own_lease);
}

}  // namespace

std::vector<std::string> EarlierLeases::FindUnchecked(const SessionValues& values,
                                                      int64_t own_lease) const {
  std::vector<std::string> keys;
  for (const auto& [key, value] : values) {
    if (!kept_.contains(key) && IsOnlyOfOthers(*parts_.state, key, own_lease)) keys.push_back(key);
  }
  return keys;
}

void EarlierLeases::Renew(const std::set<std::string>& wanted, int64_t own_lease,
                          const Inherit& inherit) {
  const base::TimePoint now = parts_.gate->Now();
  renew_at_ = now + kLeaseRenewPause;
  std::erase_if(kept_, [&](const std::string& key) {
    return !wanted.contains(key) || !IsOnlyOfOthers(*parts_.state, key, own_lease);
  });
  if (!kept_.empty()) renewed_at_ = now;
  std::map<int64_t, std::vector<std::string>> leases;
  for (const std::string& address : kept_) {
    for (auto& [lease, key] : KeysOfAddress(*parts_.state, address))
      leases[lease].push_back(std::move(key));
  }
  const auto is_unwanted = [this](const std::string& key) {
    return InstanceKey::Of(key).is_of_session() && !kept_.contains(SessionKeyOf(key));
  };
  for (auto& [lease, keys] : leases) {
    const auto all = parts_.state->KeysOfLease(lease);
    if (all.ok() && std::ranges::none_of(*all, is_unwanted)) {
      parts_.leases->KeepAlive(lease, renew_at_, [](const auto&) {});
      continue;
    }
    parts_.leases->TimeToLive(lease, /*keys=*/false, renew_at_,
                              [inherit, own = std::move(keys)](const auto& time) {
                                if (time.ok() && time->found() && time->ttl() <= kNeglectedTtl)
                                  inherit(own);
                              });
  }
}

}  // namespace server::nacos
