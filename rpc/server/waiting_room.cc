// SPDX-License-Identifier: Apache-2.0

#include "rpc/server/waiting_room.h"

#include <chrono>
#include <utility>

namespace rpc {
namespace {

// A gRPC client reconnects at once. A later connection from its host belongs to another program.
constexpr base::Duration kReturnTime = std::chrono::seconds(1);
constexpr base::Duration kLookPause = std::chrono::milliseconds(10);

}  // namespace

void ExpectedReturns::Add(const std::string& host, base::TimePoint now,
                          base::TimePoint hold_until) {
  const std::lock_guard lock(mutex_);
  if (now >= sweep_due_) {
    std::erase_if(by_host_, [now](const auto& one) { return one.second.expected_until < now; });
    sweep_due_ = now + kReturnTime;
  }
  by_host_.emplace(host, Return{now + kReturnTime, hold_until});
}

base::TimePoint ExpectedReturns::Take(const std::string& host, base::TimePoint now) {
  const std::lock_guard lock(mutex_);
  for (auto next = by_host_.lower_bound(host); next != by_host_.end() && next->first == host;) {
    const Return expected = next->second;
    next = by_host_.erase(next);
    if (now <= expected.expected_until) return expected.hold_until;
  }
  return base::TimePoint::min();
}

WaitingRoom::WaitingRoom(Loop* loop, std::function<bool()> is_needed)
    : loop_(*loop), is_needed_(std::move(is_needed)), look_(loop, [this] { AdmitDue(); }) {}

void WaitingRoom::Add(base::TimePoint until, std::function<void()> admit) {
  if (until <= loop_.now() || !is_needed_()) return admit();
  guests_.push_back({until, std::move(admit)});
  if (!look_.set()) look_.Set(loop_.now() + kLookPause);
}

void WaitingRoom::AdmitAll() {
  look_.Clear();
  for (const Guest& guest : std::exchange(guests_, {})) guest.admit();
}

void WaitingRoom::AdmitDue() {
  if (!is_needed_()) return AdmitAll();
  guests_.remove_if([now = loop_.now()](const Guest& guest) {
    if (guest.until <= now) guest.admit();
    return guest.until <= now;
  });
  if (!guests_.empty()) look_.Set(loop_.now() + kLookPause);
}

}  // namespace rpc
