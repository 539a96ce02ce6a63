// SPDX-License-Identifier: Apache-2.0
//
// timeline.h: which cluster owns an archive, and how another cluster takes it. Only the owner
// appends entries. Each change of the owner begins a new timeline, and each gap in the log a new
// run. A "silent" owner is one that has not answered AskOwner.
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

// The owner polls the archive this often while it has writes, and appends at least once in each
// heartbeat interval.
inline constexpr base::Duration kPollInterval = std::chrono::milliseconds(500);
inline constexpr base::Duration kHeartbeatInterval = std::chrono::minutes(1);
// An idle member polls this often. Link.look_ms and Link.upload_ms must announce a longer time.
inline constexpr base::Duration kIdlePollInterval = std::chrono::seconds(2);

// Before format 7, an incarnation has no id. Then the cluster id and a common directory decide.
bool IsSameIncarnation(const Owner& a, const Owner& b);
// True for the same incarnation, unless one side runs elsewhere on a copy of the other's disk.
bool IsSameCluster(const Owner& a, const Owner& b);
bool ShareADirectory(const Owner& a, const Owner& b);
bool ShareAnAdvertisedAddress(const Owner& a, const Owner& b);
bool WasOwner(const Link& link, const Owner& cluster);

// True if `cluster` has lost `timeline` to a restore on its addresses, and no operator has
// confirmed that since.
bool WasDisplaced(const Link& link, const Owner& cluster, uint32_t timeline);

// True if another object has followed a question of `asker`, which then must not ask again.
bool WasRefused(const Link& link, uint64_t asker);

// A provisional timeline has begun only because the owner was silent. It fences nobody, moves no
// standby and lets nothing expire, and the silent owner may end it.
bool IsProvisional(const Link& link);

// True if a standby that has followed up to `last` may replace its state by `backup`.
bool MayLoad(const Manifest& backup, const Link& last, const Link& head);

// These turn the result of Chain::Next into the first object of a run or a timeline.
void BeginRun(const Point& start, Link* link);
void BeginTimeline(const Owner& owner, const Point& start, Link* link);
void BeginProvisionalTimeline(const Owner& owner, const Point& start, Link* link);
// Lets a silent or displaced owner continue. Marks the timelines after `own` as abandoned.
void TakeTimelineBack(const Owner& owner, uint32_t own, const Point& start, Link* link);

// Makes a provisional timeline one that standbys follow. The silent owner is fenced if it has
// consented, and otherwise displaced.
void ReplaceSilentOwner(bool has_consented, Link* link);

// Gives consent to the link's timeline, and so fences the silent and the displaced owners.
void ConfirmTimeline(Link* link);

enum class Answer { kNone, kHandedOver };

// Asks whether the owner still takes writes: appends a question, which a living owner answers with
// the next object. This needs no clocks that agree. Afterwards the head is the question or its
// answer, so the caller's next Append fails if the owner appends first. `asker` is noted in the
// archive, unless it is 0. Errors: also FailedPrecondition if the owner takes writes.
absl::StatusOr<Answer> AskOwner(Chain* chain, uint64_t asker, const Wait& wait);

}  // namespace server::archive
