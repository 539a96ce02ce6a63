// SPDX-License-Identifier: Apache-2.0

#include "server/leases/outage_clock.h"

#include <algorithm>
#include <utility>

#include "base/canary.h"

namespace server {

bool OutageClock::InOutage(base::TimePoint now) const {
  if (base::Planted("lease-ages-in-outage")) return false;
  return now > round_due() + timing_.round_timeout;
}

base::Duration OutageClock::OnRound(base::TimePoint now, base::Duration pause) {
  const base::Duration outage = now - AgedUntil(now);
  if (std::exchange(booting_, false) || outage > base::Duration::zero()) {
    const base::Duration earned = std::clamp(outage, timing_.grace_min, timing_.grace_max);
    // Clients may still be backing off from the outage before.
    const base::Duration unused = std::max(grace_ends_at_, served_at_) - served_at_;
    grace_ = unused > base::Duration::zero() ? std::max(grace_, earned) : earned;
    grace_ends_at_ = now + std::max(earned, unused);
  }
  served_at_ = now;
  pause_ = pause;
  timing_.round_timeout = next_timeout_;
  return outage;
}

base::TimePoint OutageClock::ExpiresUntil(base::TimePoint now) const {
  // A late round may turn out to be an outage.
  const base::TimePoint served = std::min(now, round_due());
  if (served >= grace_ends_at_ || base::Planted("lease-gets-no-grace")) return served;
  if (base::Planted("lease-graces-add-up")) return base::TimePoint::min();
  // The grace moves no deadline. So a lease ends one grace late at most, however many outages
  // follow each other.
  return served - grace_;
}

}  // namespace server
