// SPDX-License-Identifier: Apache-2.0
//
// ownership.h: decides what a cluster may do with an archive. These are pure functions.
//
// Threads: any.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/archive/layout/timeline.h"
#include "store/ancestry/ancestry.h"

namespace server::archive {

// How a cluster relates to the archive's newest link.
enum class Relation {
  kEmpty,
  kOwner,
  // Another cluster has begun a provisional timeline while this one did not answer.
  kSilentOwner,
  // The cluster has been replaced, and must refuse writes.
  kFormerOwner,
  // The cluster has the owner's incarnation, but other addresses, as with a copied disk.
  kCopy,
  kUnrelated,
};

// What `datumctl archive claim` has asked for.
enum class Order { kNone, kClaim, kForcedClaim };

// What a member knows of its own cluster.
struct Facts {
  Owner cluster;
  store::Ancestry ancestry;
  datum::archive::Lineage lineage;
  // The id under which this cluster calls AskOwner.
  uint64_t asker = 0;
  int64_t revision = 0;
  bool was_restored = false;
  bool is_fenced = false;
  // The archive has entries of this incarnation that this cluster lacks.
  bool has_forked = false;
  // The first: the cluster had an archive at this URL. The second: this process has seen it there.
  bool had_archive = false;
  bool has_seen_archive = false;
  // The timeline that this process has seen the cluster own in the present Raft term, or 0.
  uint32_t timeline_of_term = 0;
};

enum class Move {
  kContinue,
  // The archive has vanished. Writes it again, with a gap.
  kRecreate,
  kConfirm,
  // Calls ReplaceSilentOwner.
  kReplace,
  // These begin a timeline. The last two do so only if the owner no longer takes writes.
  kTake,
  kTakeBack,
  kAskAndTake,
  kAskAndTakeProvisionally,
};

// True if the members of `owner` have run the restore that has made this cluster.
bool HasConsentOf(const Owner& owner, const Facts& facts);

// True if an operator has restored this cluster in the place of `owner`: on the addresses of its
// quorum, or on one of them with its consent.
bool Replaces(const Facts& facts, const Owner& owner);

Relation RelationOf(const Link& head, const Owner& cluster);

// FailedPrecondition with advice, unless the cluster owns the archive and its log has not forked.
absl::Status CheckOwnership(const Link& head, const Facts& facts);

// Errors: FailedPrecondition with advice, if the cluster must leave the archive alone.
absl::StatusOr<Move> Decide(const Link& head, const Facts& facts, Order order);

}  // namespace server::archive
