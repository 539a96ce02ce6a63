// SPDX-License-Identifier: Apache-2.0
//
// publish_table.h: the pending publishes of this node's clients.
//
// A publish is proposed in one term and can be in the log only with that term, because a leader
// accepts only publishes that were forwarded in its own term. So when the first entry of a later
// term is applied here, the pending publishes of older terms can no longer be applied. They are
// certainly dropped.
//
// Threads: any; each method is atomic. Callbacks are returned, not called.

#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/time.h"
#include "raft/core/types.h"
#include "raft/node/inbox.h"

namespace raft {

class PublishTable {
 public:
  // If `publish` keeps its command, it is proposed again when it is dropped.
  void Add(PublishId id, Term term, WaitingPublish publish);

  bool Contains(PublishId id) const;
  size_t size() const;

  // Removes `id` from the table and returns it. Its callback is empty if it is not there.
  WaitingPublish Take(PublishId id);

  // These remove and return the publishes of terms before `term`, those whose deadline has passed,
  // and all.
  std::vector<WaitingPublish> TakeOlderThan(Term term);
  std::vector<WaitingPublish> TakeExpired(base::TimePoint now);
  std::vector<WaitingPublish> TakeAll();

 private:
  struct Waiter {
    Term term;
    WaitingPublish publish;
  };
  std::vector<WaitingPublish> TakeIf(const std::function<bool(const Waiter&)>& condition);

  mutable std::mutex mutex_;
  absl::flat_hash_map<PublishId, Waiter> waiters_;
};

}  // namespace raft
