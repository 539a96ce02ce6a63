// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/grace.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "common/nacos/layout.h"
#include "server/features/nacos/naming/earlier_leases.h"
#include "store/ancestry/ancestry.h"
#include "store/kv/view.h"

namespace nacos {
namespace {

constexpr base::Duration kGracePause = std::chrono::seconds(3);
// The time that a client needs to log in and connect again.
constexpr base::Duration kGraceSlack = std::chrono::seconds(15);
// Bounds the grace period, because dead instances also stay for that long after a restore.
constexpr base::Duration kGraceMax = std::chrono::minutes(30);

// `before` is null after a start, which ends the member's tickets and may hide any other change. A
// new user counts too, because it may replace a user of the same name.
bool MayHaveEndedTokens(const store::AuthView* before, const store::AuthView& now) {
  if (before == nullptr || !before->enabled) return true;
  if (!before->token_key.empty() && before->token_key != now.token_key) return true;
  return before->revision != now.revision && std::ranges::any_of(now.users, [&](const auto& one) {
           return one.second->since > before->revision;
         });
}

}  // namespace

base::Duration Grace::Length() const {
  return std::min<base::Duration>(parts_.token_ttl + kGraceSlack, kGraceMax);
}

absl::Status Grace::FollowIncarnation(const store::View& view) {
  ASSIGN_OR_RETURN(const store::Ancestry ancestry, store::ReadAncestry(*view.reader));
  const bool has_new_tokens = ancestry.origin() == store::Ancestry::RESTORED ||
                              ancestry.origin() == store::Ancestry::PROMOTED;
  if (std::exchange(incarnation_, ancestry.id()) == ancestry.id() || !has_new_tokens ||
      !view.auth->enabled)
    return absl::OkStatus();
  const auto whole = std::chrono::ceil<std::chrono::milliseconds>(Length());
  const std::chrono::milliseconds age(
      std::max<int64_t>(parts_.gate->CalendarMs() - ancestry.begun_at_ms(), 0));
  if (age >= whole) return absl::OkStatus();
  inherited_until_ = parts_.gate->Now() + whole - age;
  const auto add = [&](std::string_view key, const store::Datum& datum) {
    if (datum.lease != 0 && !InstanceKey::Of(key).suffix.empty()) inherited_.insert(datum.lease);
    return true;
  };
  return view.keys().WithoutValues().Scan({kServicePrefix, store::EndOfPrefix(kServicePrefix)},
                                          store::kNewest, add);
}

absl::Status Grace::Step(const store::View& view) {
  const base::TimePoint now = parts_.gate->Now();
  if (MayHaveEndedTokens(std::exchange(users_, view.auth).get(), *view.auth))
    refusals_count_until_ = now + Length();
  RETURN_IF_ERROR(FollowIncarnation(view));
  if (now >= inherited_until_) inherited_.clear();
  if (inherited_.empty() || now < renew_at_) return absl::OkStatus();
  renew_at_ = now + kGracePause;
  for (const int64_t lease : inherited_) Renew(lease);
  return absl::OkStatus();
}

bool Grace::CoversRefusal(const Client& client, const absl::Status& failure) const {
  return IsRefusalOfToken(failure) && !client.credentials().token.empty() &&
         parts_.gate->Now() < refusals_count_until_.load();
}

void Grace::RenewBeats(const ServiceId& service, const Instance& instance) const {
  const Instance address = {instance.ip, instance.port};
  // Failures are ignored: the client beats again, and the state reports its own damage.
  parts_.backend->run_blocking([this, prefix = service.Prefix(), address] {
    const absl::StatusOr<ServiceRef> found = cache_.Get(prefix);
    if (!found.ok()) return;
    for (const AddressEntry* const entry : (*found)->FindInClusters(address)) {
      for (const char* const suffix : {kBeatSuffix, kHealthySuffix})
        Renew(ReadKey(*parts_.state, prefix + entry->address + suffix).lease);
    }
  });
}

void Grace::RenewSessions(const SessionValues& values) const {
  KeysByLease needed;
  for (const auto& [key, value] : values)
    AddNeededKeys(*parts_.state, key, value, /*own_lease=*/0, &needed);
  for (const auto& [lease, keys] : needed) Renew(lease);
}

void Grace::Renew(int64_t lease) const {
  if (lease != 0)
    parts_.leases->KeepAlive(lease, parts_.gate->Now() + kGracePause, [](const auto&) {});
}

}  // namespace nacos
