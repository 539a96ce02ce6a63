// SPDX-License-Identifier: Apache-2.0

#include "raft/node/publish_table.h"
#include <algorithm>

namespace raft {

void PublishTable::Add(PublishId id, Term term, WaitingPublish publish) {
  std::lock_guard lock(mutex_);
  waiters_[id] = {term, std::move(publish)};
}

bool PublishTable::Contains(PublishId id) const {
  std::lock_guard lock(mutex_);
  return waiters_.contains(id);
}

size_t PublishTable::size() const {
  std::lock_guard lock(mutex_);
  return waiters_.size();
}

WaitingPublish PublishTable::Take(PublishId id) {
  std::lock_guard lock(mutex_);
  auto found = waiters_.find(id);
  if (found == waiters_.end()) return {};
  WaitingPublish publish = std::move(found->second.publish);
  waiters_.erase(found);
  return publish;
}

std::vector<WaitingPublish> PublishTable::TakeOlderThan(Term term) {
  return TakeIf([term](const Waiter& waiter) { return waiter.term < term; });
}

std::vector<WaitingPublish> PublishTable::TakeExpired(base::TimePoint now) {
  return TakeIf([now](const Waiter& waiter) { return waiter.publish.deadline <= now; });
}

std::vector<WaitingPublish> PublishTable::TakeAll() {
  return TakeIf([](const Waiter&) { return true; });
}

std::vector<WaitingPublish> PublishTable::TakeIf(
    const std::function<bool(const Waiter&)>& condition) {
  std::lock_guard lock(mutex_);
  std::vector<PublishId> ids;
  for (const auto& [id, waiter] : waiters_) {
    if (condition(waiter)) ids.push_back(id);
  }
  // Those that are proposed again keep their order.
  std::ranges::sort(ids);
  std::vector<WaitingPublish> taken;
  for (const PublishId id : ids) taken.push_back(std::move(waiters_.extract(id).mapped().publish));
  return taken;
}

}  // namespace raft
