// SPDX-License-Identifier: Apache-2.0
//
// The part of LeaseBook that fills the file `leases`, from which the next boot reads how long
// leases have left. The file lists leases that are not being renewed. If a listed lease is renewed,
// its renewal waits until the file is corrected. Other renewals do not wait.

#include <algorithm>

#include "base/canary.h"
#include "server/leases/lease_book.h"

namespace server {
namespace {

uint64_t Microseconds(base::Duration duration) {
  return static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(duration).count());
}

// Clients renew after a third of the TTL. If a lease was not renewed for half of it, its client has
// probably gone.
bool IsQuiet(const LeaseBook::Lease& lease, base::TimePoint now, const LeaseBook::Filing& filing) {
  if (filing.last) return true;
  base::Duration quiet_after = filing.quiet_after;
  if (filing.spares_kept_alive && lease.noted_at != base::TimePoint::min()) {
    const base::Duration ttl = std::chrono::seconds(lease.ttl_seconds);
    quiet_after = std::max(quiet_after, ttl / 2);
  }
  return now - lease.renewed_at() >= quiet_after;
}

void List(int64_t id, base::Duration age, datum::disk::LeaseRecord* record) {
  record->add_leases(id);
  record->add_ages_us(Microseconds(std::max(base::Duration::zero(), age)));
}

}  // namespace

LeaseBook::News LeaseBook::TakeNews(base::TimePoint now, const Filing& filing) {
  // The next boot must not count an outage either.
  now = outages_.AgedUntil(now);
  News news;
  news.load = load_;
  news.needed = filing.replaces_file || !misfiled_.empty();
  news.record.set_now_us(Microseconds(now.time_since_epoch()));
  TakeMisfiled(now, filing, &news);
  if (!filing.replaces_file && !filing.adds_quiet) return news;
  for (auto& [id, lease] : leases_) {
    const base::TimePoint renewed_at = lease.renewed_at();
    // Leases without a deadline need no record. Misfiled leases are in the record already.
    if (lease.Deadline() == base::kForever || lease.filed_at < renewed_at) continue;
    const bool listed = lease.filed_at != base::kForever;
    if (!IsQuiet(lease, now, filing)) {
      if (filing.replaces_file && listed) news.filed.push_back({id, base::kForever});
      news.needed |= listed;
      continue;
    }
    news.needed = true;
    if (lease.filed_at == renewed_at && !filing.replaces_file) continue;
    // Set at once, because the record may reach the disk from now on.
    lease.filed_at = renewed_at;
    List(id, now - renewed_at, &news.record);
  }
  return news;
}

void LeaseBook::TakeMisfiled(base::TimePoint now, const Filing& filing, News* news) {
  std::sort(misfiled_.begin(), misfiled_.end());
  misfiled_.erase(std::unique(misfiled_.begin(), misfiled_.end()), misfiled_.end());
  for (const int64_t id : misfiled_) {
    const Lease* lease = Find(id);
    const bool listed = lease != nullptr && lease->filed_at < lease->renewed_at();
    if (listed && IsQuiet(*lease, now, filing)) {
      List(id, now - lease->renewed_at(), &news->record);
      news->filed.push_back({id, lease->renewed_at()});
      continue;
    }
    if (!filing.replaces_file) news->record.add_dropped(id);
    if (listed) news->filed.push_back({id, base::kForever});
  }
  misfiled_.clear();
  overtakes_file_ = false;
}

void LeaseBook::Filed(const News& news) {
  if (news.load != load_) return;
  awaits_file_ = false;
  for (const auto& [id, filed_at] : news.filed) {
    const auto found = leases_.find(id);
    if (found != leases_.end()) found->second.filed_at = filed_at;
  }
}

void LeaseBook::FileIsGone() {
  awaits_file_ = false;
  overtakes_file_ = false;
  misfiled_.clear();
  for (auto& [id, lease] : leases_) lease.filed_at = base::kForever;
}

bool LeaseBook::FiledInTime(int64_t lease) const {
  if (base::Planted("lease-renewal-not-filed")) return true;
  const Lease* found = Find(lease);
  return !awaits_file_ && (found == nullptr || found->filed_at >= found->renewed_at());
}

void LeaseBook::NoteOvertaken(int64_t id, const Lease& lease) {
  if (lease.filed_at >= lease.renewed_at()) return;
  misfiled_.push_back(id);
  overtakes_file_ = true;
}

}  // namespace server
