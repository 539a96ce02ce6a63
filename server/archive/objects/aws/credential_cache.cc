// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/credential_cache.h"

#include <algorithm>
#include <future>

#include "base/calendar.h"

namespace server::aws {

absl::StatusOr<Credentials> CredentialCache::Get() {
  // A changed file shows after this time.
  constexpr base::Duration kKeptMin = std::chrono::seconds(10);
  constexpr base::Duration kRenewalPause = std::chrono::minutes(1);
  std::unique_lock lock(mutex_);
  if (kept_.has_value() && clock_->Now() < renew_at_) return *kept_;
  // Threads share one search, because credential services limit their rate, and a restore has many
  // threads.
  if (const auto search = search_; search.valid()) {
    if (kept_.has_value()) return *kept_;
    lock.unlock();
    return search.get();
  }
  std::promise<absl::StatusOr<Credentials>> result;
  search_ = result.get_future();
  // Other threads go on with the old credentials meanwhile.
  renew_at_ = clock_->Now() + kRenewalPause;
  lock.unlock();
  absl::StatusOr<Credentials> found = find_();
  lock.lock();
  result.set_value(found);
  search_ = {};
  if (!found.ok()) return kept_.has_value() ? *kept_ : found;
  kept_ = *found;
  const std::chrono::milliseconds left(found->expiry.value_or(0) - base::CalendarMs());
  renew_at_ = clock_->Now() + std::max<base::Duration>(kKeptMin, left / 2);
  return found;
}

void CredentialCache::Refused(const Credentials& credentials) {
  const std::lock_guard lock(mutex_);
  if (kept_ == credentials) kept_.reset();
}

}  // namespace server::aws
