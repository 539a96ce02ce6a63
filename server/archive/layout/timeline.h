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

#include "absl/status/statusor.h"
#include "server/archive/layout/chain.h"

namespace server::archive {

using datum::archive::Owner;

// Waits for that time. False if the caller must give up.
using Wait = std::function<bool(base::Duration)>;

// The owner looks this often while it has writes, and writes at least this often.
inline constexpr base::Duration kPollInterval = std::chrono::milliseconds(500);
inline constexpr base::Duration kHeartbeatInterval = std::chrono::minutes(1);
// An idle member looks this often. Link.look_ms and Link.upload_ms must announce a longer time.
inline constexpr base::Duration kIdlePollInterval = std::chrono::seconds(2);

// The same history. Before format 7: the same cluster id, and a common directory.
bool IsSameIncarnation(const Owner& a, const Owner& b);
// The same history, and neither runs elsewhere on a copy of the other's disk.
bool IsSameCluster(const Owner& a, const Owner& b);
bool ShareADirectory(const Owner& a, const Owner& b);
bool ShareAnAdvertisedAddress(const Owner& a, const Owner& b);
bool WasOwner(const Link& link, const Owner& cluster);

// True if `cluster` has lost `timeline` to a restore on its addresses, and no operator has
// confirmed that since.
bool WasDisplaced(const Link& link, const Owner& cluster, uint32_t timeline);

// True if `asker` has had its turn.
bool WasRefused(const Link& link, uint64_t asker);

// A provisional timeline has begun only because the owner was silent. It fences nobody, moves no
// standby and lets nothing expire, and the silent owner may end it.
bool IsProvisional(const Link& link);

// True if a standby that has followed up to `last` may replace its state by `backup`.
bool MayLoad(const Manifest& backup, const Link& last, const Link& head);

// These turn the result of Chain::Next into a first object.
void BeginRun(const Point& start, Link* link);
void BeginTimeline(const Owner& owner, const Point& start, Link* link);
void BeginProvisionalTimeline(const Owner& owner, const Point& start, Link* link);
// For a silent or displaced owner. Abandons the timelines after `own`.
void TakeTimelineBack(const Owner& owner, uint32_t own, const Point& start, Link* link);

// Makes a provisional timeline one that standbys follow. The silent owner is fenced if it has
// consented, and otherwise displaced.
void ReplaceSilentOwner(bool has_consented, Link* link);

// Gives consent to the link's timeline, and so fences the silent and the displaced owners.
void ConfirmTimeline(Link* link);

enum class Answer { kNone, kHandedOver };

// Asks whether the owner still takes writes. That needs no clocks that agree. Afterwards the head
// is the question or its answer. So the next Append fails if the owner has more to say. `asker` is
// noted in the archive, unless it is 0. Errors: also FailedPrecondition if it takes writes.
absl::StatusOr<Answer> AskOwner(Chain* chain, uint64_t asker, const Wait& wait);

}  // namespace server::archive
