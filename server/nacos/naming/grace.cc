// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/grace.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "server/nacos/layout.h"
#include "store/ancestry/ancestry.h"
#include "store/kv/view.h"

namespace server::nacos {
namespace {

constexpr base::Duration kGracePause = std::chrono::seconds(3);
// For the log-in and the next connection.
constexpr base::Duration kGraceSlack = std::chrono::seconds(15);
// After a restore, dead instances stay for so long too.
constexpr base::Duration kGraceMax = std::chrono::minutes(30);

// A start ends the member's tickets, and may have hidden any other change.
bool MayHaveEndedTokens(const store::AuthView* before, const store::AuthView& now) {
  if (before == nullptr || !before->enabled || before->token_key != now.token_key) return true;
  return before->revision != now.revision &&
         std::ranges::any_of(before->users, [&](const auto& one) {
           const auto* const user = now.Find(one.first);
           return user == nullptr || user->since != one.second->since;
         });
}

}  // namespace

base::Duration Grace::Length() const {
  return std::min<base::Duration>(parts_.token_ttl + kGraceSlack, kGraceMax);
}

absl::Status Grace::FollowHistory(const store::View& view) {
  ASSIGN_OR_RETURN(const store::Ancestry history, store::ReadAncestry(*view.reader));
  const bool has_new_tokens = history.origin() == store::Ancestry::RESTORED ||
                              history.origin() == store::Ancestry::PROMOTED;
  if (std::exchange(history_, history.id()) == history.id() || !has_new_tokens ||
      !view.auth->enabled)
    return absl::OkStatus();
  const auto whole = std::chrono::ceil<std::chrono::milliseconds>(Length());
  const std::chrono::milliseconds age(
      std::max<int64_t>(parts_.gate->CalendarMs() - history.begun_at_ms(), 0));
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
  RETURN_IF_ERROR(FollowHistory(view));
  if (now >= inherited_until_) inherited_.clear();
  if (inherited_.empty() || now < renew_at_) return absl::OkStatus();
  renew_at_ = now + kGracePause;
  for (const int64_t lease : inherited_) Renew(lease);
  return absl::OkStatus();
}

void Grace::NoteFailure(const Client& client, const absl::Status& failure, const ServiceId& service,
                        const Instance& instance) {
  if (!IsRefusalOfToken(failure) || client.credentials().token.empty() ||
      parts_.gate->Now() >= refusals_count_until_.load())
    return;
  Instance address;
  address.ip = instance.ip;
  address.port = instance.port;
  // The client repeats its call, and the state reports its own damage.
  parts_.backend->run_blocking(
      [this, prefix = service.Prefix(), address] { RenewAt(prefix, address).IgnoreError(); });
}

absl::Status Grace::RenewAt(const std::string& prefix, const Instance& address) const {
  ASSIGN_OR_RETURN(const ServiceRef service, cache_.Get(prefix));
  return parts_.state->WithView([&](const std::shared_ptr<const store::View>& view) {
    const auto renew = [&](std::string_view key, const store::Datum& datum) {
      // A user who has been deleted, or has lost the right, will not be back.
      const store::Caller writer = {.user = std::string(datum.origin.user)};
      if (datum.lease != 0 && (writer.user.empty() || view->auth->CheckWrite(writer, key, "").ok()))
        Renew(datum.lease);
      return true;
    };
    for (const Place* const place : service->FindInClusters(address)) {
      const std::string keys = prefix + place->address + "+";
      RETURN_IF_ERROR(view->keys().Scan({keys, store::EndOfPrefix(keys)}, store::kNewest, renew));
    }
    return absl::OkStatus();
  });
}

void Grace::Renew(int64_t lease) const {
  parts_.leases->KeepAlive(lease, parts_.gate->Now() + kGracePause, [](const auto&) {});
}

}  // namespace server::nacos
