// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/earlier_leases.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "server/nacos/naming/instance.h"
#include "store/kv/view.h"

namespace server::nacos {
namespace {

// With fewer seconds, a lease could end before the next look.
constexpr int64_t kLastTtl = 12;

struct EarlierLease {
  int64_t id = 0;
  std::vector<std::string> wanted;
  std::vector<std::string> others;
};

std::vector<EarlierLease> FindEarlierLeases(const State& state, const Comeback& comeback) {
  std::set<int64_t> ids;
  for (const std::string& key : comeback.wanted) {
    for (const int64_t id : LeasesOfAddress(state, key)) ids.insert(id);
  }
  ids.erase(comeback.own_lease);
  std::vector<EarlierLease> leases;
  for (const int64_t id : ids) {
    EarlierLease lease = {id};
    for (std::string& key : state.KeysOfLease(id).value_or(std::vector<std::string>())) {
      if (!InstanceKey::Of(key).is_of_session()) continue;
      const bool is_wanted = comeback.wanted.contains(SessionKeyOf(key));
      (is_wanted ? lease.wanted : lease.others).push_back(std::move(key));
    }
    if (!lease.wanted.empty()) leases.push_back(std::move(lease));
  }
  return leases;
}

void RenewEarlier(const NamingParts& parts, int64_t lease) {
  parts.leases->KeepAlive(lease, parts.gate->Now() + parts.gate->options().request_timeout,
                          [](const auto&) {});
}

// The other keys may be those of a living connection that shares an address. Its renewals keep the
// TTL high. Of several clients without a lease, the one that wants most of the keys acts first.
void AdoptIfNeglected(const NamingParts& parts, const EarlierLease& lease, bool is_complete) {
  const auto wanted = std::ssize(lease.wanted);
  const int64_t lead = 3 + 30 * wanted / (wanted + std::ssize(lease.others));
  const int64_t neglected_ttl = kLastTtl + (is_complete ? lead : 0);
  const auto adopt = [&parts, lease, neglected_ttl](const auto& time) {
    if (!time.ok() || !time->found() || time->ttl() > neglected_ttl) return;
    RenewEarlier(parts, lease.id);
    // These keys would have expired, so the client needs no right to them.
    etcdserverpb::InternalRaftRequest command;
    for (const std::string& key : lease.others) {
      *command.mutable_txn()->add_success() = DeleteIfOn(lease.id, key);
      if (command.txn().success_size() == kBatchMax || &key == &lease.others.back())
        PublishAsServer(*parts.gate, std::exchange(command, {}), [](const absl::Status&) {});
    }
  };
  parts.leases->TimeToLive(lease.id, /*keys=*/false,
                           parts.gate->Now() + parts.gate->options().request_timeout, adopt);
}

}  // namespace

std::vector<int64_t> LeasesOfAddress(const State& state, const std::string& key) {
  std::vector<int64_t> leases;
  const auto take = [&](std::string_view, const store::Datum& datum) {
    if (datum.lease != 0) leases.push_back(datum.lease);
    return leases.size() < kBatchMax;
  };
  const auto scan = [&](const std::shared_ptr<const store::View>& view) {
    return view->keys().WithoutValues().Scan({key, store::EndOfPrefix(key)}, store::kNewest, take);
  };
  // The state reports its own damage.
  state.WithView(scan).IgnoreError();
  return leases;
}

bool KeepEarlierLeases(const NamingParts& parts, const Comeback& comeback) {
  std::vector<EarlierLease> leases = FindEarlierLeases(*parts.state, comeback);
  // The client's own earlier lease fits best.
  std::ranges::stable_sort(leases, {}, [](const EarlierLease& lease) {
    return std::pair(lease.others.size(), -std::ssize(lease.wanted));
  });
  std::set<std::string> unkept = comeback.wanted;
  for (const EarlierLease& lease : leases) {
    size_t kept = 0;
    for (const std::string& key : lease.wanted) kept += unkept.erase(SessionKeyOf(key));
    if (lease.others.empty()) {
      RenewEarlier(parts, lease.id);
    } else if (kept > 0) {
      AdoptIfNeglected(parts, lease, comeback.is_complete);
    }
  }
  return !leases.empty();
}

}  // namespace server::nacos
