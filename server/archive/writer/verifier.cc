// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/verifier.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/chain.h"
#include "server/archive/recovery/inventory.h"

namespace server::archive {
namespace {

// The wait before an archive's first verification, and after one that a store error has ended.
constexpr base::Duration kShortInterval = std::chrono::hours(1);
// Each log object counts as at least this size, so that the rate also limits the requests.
constexpr uint64_t kRequestBytes = 64 << 10;
// Each later log object repeats the text.
constexpr size_t kFaultBytesMax = 400;

}  // namespace

bool Verifier::IsDue(const Link& head) {
  const base::TimePoint now = source_.clock->Now();
  if (std::exchange(seen_, head.number()) != head.number()) seen_at_ = now;
  if (options_.interval == base::Duration::zero() || head.writer() != source_.member_id ||
      now < pause_ends_at_)
    return false;
  const base::Duration age =
      std::chrono::milliseconds(head.elapsed_ms() - head.verification().elapsed_ms()) +
      (now - seen_at_);
  return age >= (head.has_verification() ? options_.interval
                                         : std::min(options_.interval, kShortInterval));
}

absl::Status Verifier::Step() {
  const Link head = options_.head();
  if (!IsDue(head)) return absl::OkStatus();
  base::TimePoint paid_at = source_.clock->Now();
  const auto pay = [&](uint64_t bytes, bool is_request) {
    const base::TimePoint now = source_.clock->Now();
    if (options_.bytes_per_second != 0) {
      const std::chrono::microseconds takes(std::max(bytes, is_request ? kRequestBytes : 0) *
                                            1'000'000 / options_.bytes_per_second);
      paid_at = std::max(paid_at + takes, now);
    }
    return source_.wait(std::max(paid_at - now, base::Duration::zero()))
               ? absl::OkStatus()
               : absl::CancelledError("the server stops");
  };
  absl::StatusOr<Inventory> inventory = VerifyArchive(store_, {}, base::IgnoreProgress, pay);
  pause_ends_at_ = source_.clock->Now() + std::min(options_.interval, kShortInterval);
  RETURN_IF_ERROR(inventory.status());
  // Refused credentials are no damage.
  if (std::ranges::any_of(inventory->faults, absl::IsPermissionDenied))
    RETURN_IF_ERROR(ReadLink(store_, head.number()).status());
  const bool lacks_backup = std::ranges::any_of(inventory->faults, absl::IsFailedPrecondition);
  // Without damage, a full backup is due already, and another alert says so.
  if (lacks_backup && inventory->faults.size() == 1) return absl::OkStatus();
  datum::archive::Verification result = head.verification();
  if (inventory->faults.empty()) {
    result.clear_fault();
    result.set_succeeded_at_ms(source_.calendar_ms());
    LOG(INFO) << "archive verified to=" << base::Quoted(MomentText(inventory->head.end()));
  } else {
    result.set_fault(std::string(inventory->faults[0].message().substr(0, kFaultBytesMax)));
  }
  for (const absl::Status& fault : inventory->faults)
    LOG(ERROR) << "archive damaged error=" << base::Quoted(fault.message());
  options_.report(std::move(result), inventory->needs_backup || lacks_backup);
  return absl::OkStatus();
}

}  // namespace server::archive
