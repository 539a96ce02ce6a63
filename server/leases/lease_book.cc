// SPDX-License-Identifier: Apache-2.0

#include "server/leases/lease_book.h"

#include <algorithm>

#include "base/canary.h"

namespace server {
namespace {

// Leases with a longer TTL than this (136 years) never expire. So sums of times cannot overflow.
constexpr int64_t kEndlessSeconds = int64_t{1} << 32;

// How often a leader without pulses asks each member.
constexpr base::Duration kPauseWithoutPulses = std::chrono::seconds(1);

// The time that a planted bug takes from a lease.
constexpr base::Duration kForgotten = std::chrono::minutes(1);

base::TimePoint After(base::TimePoint from, int64_t seconds) {
  if (seconds >= kEndlessSeconds || from >= base::kForever - std::chrono::seconds(seconds)) {
    return base::kForever;
  }
  return from + std::chrono::seconds(seconds);
}

base::Duration AgeOf(const datum::peer::LeaseTable& table, int i) {
  // Limited, so that a wrong value from another member cannot cause an overflow.
  constexpr uint64_t kOldest = uint64_t{kEndlessSeconds} * 1'000'000;
  return std::chrono::microseconds(std::min(table.ages_us(i), kOldest));
}

int SizeOf(const datum::peer::LeaseTable& table) {
  return std::min(table.leases_size(), table.ages_us_size());
}

}  // namespace

base::TimePoint LeaseBook::Lease::Deadline() const { return After(renewed_at(), ttl_seconds); }

void LeaseBook::Load(const store::LeaseTtls& ttls, base::TimePoint now, Ages remembered) {
  leases_.clear();
  deadlines_.clear();
  misfiled_.clear();
  overtakes_file_ = false;
  ++load_;
  ++book_id_;
  outages_.Restart(now);
  forgetful_ = true;
  remembered_ = std::move(remembered);
  for (const auto& [id, ttl] : ttls) {
    Lease& lease = leases_[id];
    Begin(id, &lease, ttl, now);
    if (base::Planted("lease-forgetful-assumes-nothing")) lease.assumed_at -= kForgotten;
  }
}

void LeaseBook::Begin(int64_t id, Lease* lease, int64_t ttl_seconds, base::TimePoint now) {
  lease->ttl_seconds = ttl_seconds;
  lease->assumed_at = now;
  // The remembered renewal is used only once, because a later lease with the same id is another
  // lease.
  const auto found = remembered_.find(id);
  if (found != remembered_.end()) {
    lease->assumed_at = outages_.AgedUntil(now) - found->second;
    remembered_.erase(found);
  }
  if (watching_) Watch(id, lease);
}

void LeaseBook::Apply(const store::LeaseChange& change, base::TimePoint now) {
  const auto found = leases_.find(change.lease);
  if (found != leases_.end()) {
    Unwatch(change.lease, &found->second);
    if (found->second.filed_at != base::kForever) misfiled_.push_back(change.lease);
    leases_.erase(found);
  }
  if (!change.granted) return;
  // Without leases, there were no pulses.
  if (leases_.empty()) outages_.Restart(now);
  Begin(change.lease, &leases_[change.lease], change.ttl_seconds, now);
}

const LeaseBook::Lease* LeaseBook::Find(int64_t lease) const {
  const auto found = leases_.find(lease);
  return found == leases_.end() ? nullptr : &found->second;
}

bool LeaseBook::Note(int64_t lease, base::TimePoint now) {
  const auto found = leases_.find(lease);
  if (found == leases_.end() || found->second.doomed) return false;
  found->second.noted_at = std::max(found->second.noted_at, now);
  NoteOvertaken(lease, found->second);
  return true;
}

bool LeaseBook::NoteRound(base::TimePoint now, base::Duration pause) {
  if (leases_.empty()) outages_.Restart(now);
  const base::Duration outage = outages_.OnRound(now, pause);
  if (outage == base::Duration::zero()) return false;
  for (auto& [id, lease] : leases_) {
    lease.assumed_at = std::min(now, lease.renewed_at() + outage);
    if (base::Planted("lease-renewed-by-outage")) lease.assumed_at = now;
    NoteOvertaken(id, lease);
  }
  saw_outage_ = true;
  ++book_id_;
  return true;
}

datum::peer::LeaseRoundResponse LeaseBook::Answer(const datum::peer::LeaseRoundRequest& request,
                                                  base::TimePoint now) {
  datum::peer::LeaseRoundResponse response;
  for (const int64_t lease : request.renewed()) {
    if (base::Planted("lease-renewals-not-noted")) break;
    Note(lease, now);
  }
  if (!std::all_of(request.renewed().begin(), request.renewed().end(),
                   [this](int64_t lease) { return FiledInTime(lease); })) {
    // The leader will ask again.
    response.set_outcome(datum::peer::LeaseRoundResponse::NOT_YET);
    return response;
  }
  // A leader that still collects renewals serves nobody.
  if (!request.tell()) {
    NoteRound(now, request.pulses() ? outages_.timing().pulse : kPauseWithoutPulses);
  }
  if (request.has_whole() && request.book_id() == book_id_) Adopt(request.whole(), now);
  response.set_outcome(datum::peer::LeaseRoundResponse::NOTED);
  response.set_forgetful(forgetful_ || saw_outage_ || outages_.InOutage(now));
  response.set_has_renewals(!forgetful_);
  response.set_book_id(book_id_);
  if (request.tell()) *response.mutable_known() = Renewals(now);
  return response;
}

datum::peer::LeaseTable LeaseBook::Renewals(base::TimePoint now) const {
  now = outages_.AgedUntil(now);
  datum::peer::LeaseTable table;
  table.mutable_leases()->Reserve(static_cast<int>(leases_.size()));
  table.mutable_ages_us()->Reserve(static_cast<int>(leases_.size()));
  for (const auto& [id, lease] : leases_) {
    const base::Duration age = std::max(base::Duration::zero(), now - lease.renewed_at());
    table.add_leases(id);
    table.add_ages_us(
        static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(age).count()));
  }
  return table;
}

void LeaseBook::Adopt(const datum::peer::LeaseTable& renewals, base::TimePoint now) {
  for (int i = 0; i < SizeOf(renewals); ++i) {
    const auto found = leases_.find(static_cast<int64_t>(renewals.leases(i)));
    if (found == leases_.end()) continue;
    Lease& lease = found->second;
    lease.assumed_at = std::min(lease.assumed_at, now - AgeOf(renewals, i));
  }
  forgetful_ = saw_outage_ = false;
}

void LeaseBook::Settle(const std::vector<ReceivedRenewals>& received, bool own_counts) {
  absl::flat_hash_map<int64_t, base::TimePoint> renewed;
  for (const auto& [table, at] : received) {
    for (int i = 0; i < SizeOf(*table); ++i) {
      const base::TimePoint then = at - AgeOf(*table, i);
      const auto [place, first] = renewed.try_emplace(static_cast<int64_t>(table->leases(i)), then);
      if (!first) place->second = std::max(place->second, then);
    }
  }
  for (auto& [id, lease] : leases_) {
    const auto found = renewed.find(id);
    // The lease was granted after the members answered. So this member knows all its renewals.
    if (found == renewed.end()) continue;
    if (own_counts) lease.assumed_at = std::max(lease.assumed_at, found->second);
    if (!own_counts) lease.assumed_at = found->second;
    NoteOvertaken(id, lease);
  }
  forgetful_ = saw_outage_ = false;
  // A leader has applied all entries of earlier terms. So it has applied the grants of all leases
  // in the file.
  remembered_.clear();
}

void LeaseBook::WatchDeadlines() {
  watching_ = true;
  for (auto& [id, lease] : leases_) {
    lease.doomed = false;
    if (lease.checked_at == base::kForever) Watch(id, &lease);
  }
}

void LeaseBook::IgnoreDeadlines() {
  watching_ = false;
  deadlines_.clear();
  for (auto& [id, lease] : leases_) {
    lease.doomed = false;
    lease.checked_at = base::kForever;
  }
}

base::TimePoint LeaseBook::next_due() const {
  return deadlines_.empty() ? base::kForever : deadlines_.begin()->first;
}

std::vector<int64_t> LeaseBook::TakeDue(base::TimePoint now, size_t most) {
  std::vector<int64_t> due;
  while (!deadlines_.empty() && deadlines_.begin()->first <= now && due.size() < most) {
    const int64_t id = deadlines_.begin()->second;
    Lease& lease = leases_.at(id);
    Unwatch(id, &lease);
    bool was_renewed = lease.Deadline() > now;
    if (base::Planted("lease-renewal-ignored")) was_renewed = false;
    if (was_renewed) {
      Watch(id, &lease);
      continue;
    }
    lease.doomed = true;
    due.push_back(id);
  }
  return due;
}

void LeaseBook::Watch(int64_t id, Lease* lease) {
  lease->checked_at = lease->Deadline();
  if (lease->checked_at != base::kForever) deadlines_.emplace(lease->checked_at, id);
}

void LeaseBook::Unwatch(int64_t id, Lease* lease) {
  if (lease->checked_at != base::kForever) deadlines_.erase({lease->checked_at, id});
  lease->checked_at = base::kForever;
}

}  // namespace server
