// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/earlier_leases.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/nacos/instance.h"
#include "server/features/nacos/naming/write_plan.h"

namespace nacos {
namespace {

std::vector<std::string> UnneededKeys(const server::State& state, int64_t lease,
                                      const std::set<std::string>& needed) {
  // The state reports its own damage.
  std::vector<std::string> keys = state.KeysOfLease(lease).value_or(std::vector<std::string>());
  std::erase_if(keys, [&](const std::string& key) {
    return !InstanceKey::Of(key).is_of_session() || needed.contains(key);
  });
  return keys;
}

}  // namespace

std::map<int64_t, std::string> EarlierKeysOf(const server::State& state, const std::string& key,
                                             int64_t own_lease) {
  std::map<int64_t, std::string> all = KeysOfAddress(state, key);
  if (all.contains(own_lease)) all.clear();
  return all;
}

bool AddNeededKeys(const server::State& state, const std::string& key, std::string_view value,
                   int64_t own_lease, KeysByLease* needed) {
  std::map<int64_t, std::string> all = EarlierKeysOf(state, key, own_lease);
  if (all.empty()) return false;
  // Prefer keys with this value: the others may belong to a dead worker at the same address.
  const auto differs = [&](const auto& one) { return ReadKey(state, one.second).value != value; };
  if (!std::ranges::all_of(all, differs)) std::erase_if(all, differs);
  for (auto& [lease, found] : all) (*needed)[lease].insert(std::move(found));
  return true;
}

void EarlierLeases::Add(const KeysByLease& needed) {
  for (const auto& [lease, keys] : needed) {
    const auto [entry, is_new] = needed_.try_emplace(lease);
    entry->second.insert(keys.begin(), keys.end());
    if (!is_new) continue;
    parts_.leases->KeepAlive(lease, parts_.gate->Now() + kLeaseRenewPause, [](const auto&) {});
    if (!UnneededKeys(*parts_.state, lease, keys).empty()) unneeded_since_.try_emplace(lease);
  }
}

void EarlierLeases::Keep(const KeysByLease& needed, base::TimePoint counts_from) {
  due_at_ = parts_.gate->Now() + kLeaseRenewPause;
  needed_.clear();
  Add(needed);
  // A lease stays on this list even after its client has left. Otherwise a program that keeps
  // restarting would renew the lease's unneeded keys for ever.
  std::erase_if(unneeded_since_, [this](const auto& one) {
    return UnneededKeys(*parts_.state, one.first, {}).empty();
  });
  std::vector<int64_t> leases;
  leases.reserve(unneeded_since_.size());
  for (const auto& [lease, keys] : unneeded_since_) leases.push_back(lease);
  if (leases.empty()) return;
  parts_.gather_needs(leases, [=, this](absl::StatusOr<Needs> needs) {
    loop_.Post([=, this, all = std::move(needs)] {
      if (all.ok()) return Sweep(leases, *all, std::max(counts_from, failed_at_));
      failed_at_ = parts_.gate->Now();
    });
  });
}

void EarlierLeases::Sweep(const std::vector<int64_t>& leases, const Needs& needs,
                          base::TimePoint counts_from) {
  const base::TimePoint now = parts_.gate->Now();
  etcdserverpb::InternalRaftRequest command;
  // Without our renewals these keys would have expired, so the server deletes them in its own name.
  const auto publish = [&] {
    PublishAsServer(*parts_.gate, std::exchange(command, {}), [](const absl::Status&) {});
  };
  for (const int64_t lease : leases) {
    auto earlier = std::move(unneeded_since_[lease]);
    unneeded_since_.erase(lease);
    if (needs.leases.contains(lease)) continue;
    for (const std::string& key : UnneededKeys(*parts_.state, lease, needs.keys)) {
      const base::TimePoint since = earlier.try_emplace(key, now).first->second;
      unneeded_since_[lease][key] = since;
      if (now < std::max(since, counts_from) + kSessionTtl) continue;
      *command.mutable_txn()->add_success() = DeleteIfOn(lease, key);
      if (command.txn().success_size() == kBatchMax) publish();
    }
  }
  if (command.has_txn()) publish();
}

}  // namespace nacos
