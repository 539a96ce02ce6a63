// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/earlier_leases.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/nacos/naming/instance.h"
#include "server/nacos/naming/write_plan.h"

namespace server::nacos {
namespace {

// A living connection would have renewed its lease long before. Some looks are still left.
constexpr int64_t kNeglectedTtl = 18;
// Until then, the clients can ask for further keys, as if the lease had not been renewed.
constexpr std::chrono::seconds kPrunePause{kNeglectedTtl};

std::vector<std::string> UnneededKeys(const State& state, int64_t lease,
                                      const std::set<std::string>& needed) {
  // The state reports its own damage.
  std::vector<std::string> keys = state.KeysOfLease(lease).value_or(std::vector<std::string>());
  std::erase_if(keys, [&](const std::string& key) {
    return !InstanceKey::Of(key).is_of_session() || needed.contains(key);
  });
  return keys;
}

}  // namespace

bool AddStandIns(const State& state, const std::string& key, std::string_view value,
                 int64_t own_lease, KeysByLease* stand_ins) {
  std::map<int64_t, std::string> all = KeysOfAddress(state, key);
  if (all.empty() || all.contains(own_lease)) return false;
  // A dead worker at the same address may have had other values.
  const auto differs = [&](const auto& one) { return ReadKey(state, one.second).value != value; };
  if (!std::ranges::all_of(all, differs)) std::erase_if(all, differs);
  for (auto& [lease, found] : all) (*stand_ins)[lease].insert(std::move(found));
  return true;
}

void EarlierLeases::Keep(KeysByLease needed) {
  const base::TimePoint now = parts_.gate->Now();
  due_at_ = now + kLeaseRenewPause;
  needed_ = std::move(needed);
  for (const auto& [lease, keys] : needed_)
    UnneededKeys(*parts_.state, lease, keys).empty() ? Renew(lease) : RenewIfNeglected(lease);
  for (const auto& [lease, at] : prune_at_) {
    if (now >= at) Prune(lease);
  }
}

std::set<std::string> EarlierLeases::NeededOf(int64_t lease) const {
  return needed_.contains(lease) ? needed_.at(lease) : std::set<std::string>();
}

void EarlierLeases::Renew(int64_t lease) const {
  parts_.leases->KeepAlive(lease, due_at_, [](const auto&) {});
}

// The other keys may be those of a living connection that shares an address.
void EarlierLeases::RenewIfNeglected(int64_t lease) {
  parts_.leases->TimeToLive(lease, /*keys=*/false, due_at_, [this, lease](const auto& time) {
    if (!time.ok() || !time->found() || time->ttl() > kNeglectedTtl) return;
    loop_.Post([this, lease] {
      Renew(lease);
      prune_at_.try_emplace(lease, parts_.gate->Now() + kPrunePause);
    });
  });
}

void EarlierLeases::Prune(int64_t lease) {
  const auto prune = [this, lease](const std::set<std::string>& needed) {
    prune_at_.erase(lease);
    // These keys would have expired, so no client needs a right to them.
    const std::vector<std::string> keys = UnneededKeys(*parts_.state, lease, needed);
    etcdserverpb::InternalRaftRequest command;
    for (const std::string& key : keys) {
      *command.mutable_txn()->add_success() = DeleteIfOn(lease, key);
      if (command.txn().success_size() == kBatchMax || &key == &keys.back())
        PublishAsServer(*parts_.gate, std::exchange(command, {}), [](const absl::Status&) {});
    }
  };
  parts_.gather_needed_keys(lease, [this, prune](absl::StatusOr<std::set<std::string>> needed) {
    if (needed.ok()) loop_.Post(std::bind_front(prune, *std::move(needed)));
  });
}

}  // namespace server::nacos
