// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/grace.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "server/nacos/layout.h"
#include "server/nacos/naming/instance.h"
#include "store/ancestry/ancestry.h"
#include "store/kv/view.h"

namespace server::nacos {
namespace {

constexpr base::Duration kGracePause = std::chrono::seconds(3);
// For the log-in and the next connection.
constexpr base::Duration kGraceSlack = std::chrono::seconds(15);
// Dead instances stay for so long too.
constexpr base::Duration kGraceMax = std::chrono::minutes(30);

}  // namespace

absl::Status Grace::Begin(const store::View& view) {
  ASSIGN_OR_RETURN(const store::Ancestry history, store::ReadAncestry(*view.reader));
  const bool has_new_tokens = history.origin() == store::Ancestry::RESTORED ||
                              history.origin() == store::Ancestry::PROMOTED;
  if (std::exchange(history_, history.id()) == history.id() || !has_new_tokens ||
      !view.auth->enabled)
    return absl::OkStatus();
  const auto whole = std::chrono::ceil<std::chrono::milliseconds>(
      std::min<base::Duration>(parts_.token_ttl + kGraceSlack, kGraceMax));
  const std::chrono::milliseconds age(
      std::max<int64_t>(parts_.gate->CalendarMs() - history.begun_at_ms(), 0));
  if (age >= whole) return absl::OkStatus();
  until_ = parts_.gate->Now() + whole - age;
  const auto add = [&](std::string_view key, const store::Datum& datum) {
    if (datum.lease != 0 && !InstanceKey::Of(key).suffix.empty()) leases_.insert(datum.lease);
    return true;
  };
  return view.keys().WithoutValues().Scan({kServicePrefix, store::EndOfPrefix(kServicePrefix)},
                                          store::kNewest, add);
}

absl::Status Grace::Step(const store::View& view) {
  RETURN_IF_ERROR(Begin(view));
  const base::TimePoint now = parts_.gate->Now();
  if (now >= until_) leases_.clear();
  if (leases_.empty() || now < renew_at_) return absl::OkStatus();
  renew_at_ = now + kGracePause;
  for (const int64_t lease : leases_)
    parts_.leases->KeepAlive(lease, renew_at_, [](const auto&) {});
  return absl::OkStatus();
}

}  // namespace server::nacos
