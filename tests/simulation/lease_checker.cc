// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/lease_checker.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// These are the promises of docs/design/leases.md, and so not taken from the product.
// A shorter interruption counts.
constexpr base::Duration kOutageMin = milliseconds(550);
constexpr base::Duration kGraceMin = seconds(2);
constexpr base::Duration kGraceMax = seconds(5);
// A leader learns of an outage up to one pulse late.
constexpr base::Duration kEarlyMax = milliseconds(150);
// A new leader first collects the renewals.
constexpr base::Duration kSettling = milliseconds(400);
// For what members lose in restarts, and for the commit of the expiry. Also for the absences of
// former leaders, which may count as outages (adr/0007). A run has up to 15 of these.
constexpr base::Duration kLateMax = seconds(7);

}  // namespace

void LeaseChecker::Pass(base::Duration time, raft::Term term) {
  const bool serves = term != raft::Term{};
  if (serves && term_ == raft::Term{}) {
    if (unchanged_for_ < kOutageMin) may_count_ += unchanged_for_;
    for (auto& [id, lease] : leases_) {
      if (unchanged_for_ >= kOutageMin && lease.lasts_until > may_count_ + kEarlyMax) {
        lease.spared_until = may_count_ + kGraceMin;
      }
    }
  }
  unchanged_for_ = term == term_ ? unchanged_for_ + time : time;
  term_ = term;
  if (!serves) return;
  may_count_ += time;
  if (unchanged_for_ > kSettling) must_count_ += time;
  for (const auto& [id, lease] : leases_) {
    const base::Duration late = must_count_ - lease.tried_at - lease.ttl;
    if (!lease.ended && late > kGraceMax + kLateMax) Fail("abandoned leases end", id, "late", late);
  }
}

void LeaseChecker::OnGranted(int64_t lease, base::Duration ttl) {
  leases_.try_emplace(lease,
                      Lease{.ttl = ttl, .lasts_until = may_count_ + ttl, .tried_at = must_count_});
}

void LeaseChecker::OnEnded(int64_t lease) { leases_[lease].ended = true; }

std::function<void()> LeaseChecker::OnRenewalSent(int64_t lease) {
  const auto found = leases_.find(lease);
  if (found == leases_.end()) return [] {};
  found->second.tried_at = must_count_;
  return [renewed = &found->second, sent_at = may_count_] {
    renewed->lasts_until = std::max(renewed->lasts_until, sent_at + renewed->ttl);
  };
}

void LeaseChecker::OnExpired(int64_t lease) {
  const Lease& expired = leases_[lease];
  if (may_count_ + kEarlyMax < expired.lasts_until) {
    Fail("leases do not age in outages", lease, "early", expired.lasts_until - may_count_);
  } else if (may_count_ + kEarlyMax < expired.spared_until) {
    Fail("clients get time to reconnect", lease, "early", expired.spared_until - may_count_);
  }
}

void LeaseChecker::Finish() {
  if (std::ranges::none_of(leases_, [](const auto& lease) { return lease.second.ended; })) {
    checker_->Fail("abandoned leases end: none has ended in the whole run");
  }
}

void LeaseChecker::Fail(const char* invariant, int64_t lease, const char* how, base::Duration by) {
  checker_->Fail(absl::StrCat(invariant, ": the end of lease ", lease, " is ", by / milliseconds(1),
                              " ms ", how));
}

}  // namespace simulation
