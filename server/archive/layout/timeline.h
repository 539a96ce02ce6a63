// SPDX-License-Identifier: Apache-2.0
//
// timeline.h: who owns an archive, and how another cluster takes it.
//
// Threads: those of the Chain.
// Errors:  those of the Chain.

#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "server/archive/layout/chain.h"

namespace server::archive {

using datum::archive::Owner;

// Waits for that time. False if the caller must give up.
using Wait = std::function<bool(base::Duration)>;

// The owner looks for a question at least this often, and writes at least this often.
inline constexpr base::Duration kLookInterval = std::chrono::milliseconds(500);
inline constexpr base::Duration kHeartbeatInterval = std::chrono::minutes(1);

bool IsSameCluster(const Owner& a, const Owner& b);
bool WasOwner(const Link& link, const Owner& cluster);

// True if the owner has answered a question of `asker`.
bool WasRefused(const Link& link, uint64_t asker);

// Both turn the result of Chain::Next into a first object.
void BeginRun(const Point& start, Link* link);
void BeginTimeline(const Owner& owner, const Point& start, Link* link);

// Asks the owner, unless it has handed over. That needs no clocks that agree. After OK, the head is
// the question. So the next Append fails if the answer comes late.
// `asker` is noted in the archive, unless it is 0. Errors: also FailedPrecondition if it answers.
absl::Status CheckOwnerIsGone(Chain* chain, uint64_t asker, const Wait& wait);

}  // namespace server::archive
