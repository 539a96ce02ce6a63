// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/ownership.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"

namespace server::archive {
namespace {

template <typename... Parts>
absl::Status Refusal(const Parts&... parts) {
  return absl::FailedPreconditionError(absl::StrCat(parts...));
}

absl::StatusOr<Move> DecideAlone(const Link& head, const Facts& facts) {
  // A cluster asks once. Otherwise a trial restore would take the archive at each short outage of
  // the owner.
  const bool may_ask = !WasRefused(head, facts.asker);
  switch (RelationOf(head, facts.cluster)) {
    case Relation::kEmpty:
      if (facts.has_seen_archive) return Move::kRecreate;
      if (!facts.had_archive) return Move::kTake;
      break;
    case Relation::kOwner:
      if (facts.has_forked) break;
      // A cluster from --restore-from gets its members one by one.
      return IsProvisional(head) && !head.is_question() && Replaces(facts, head.unasked().silent())
                 ? Move::kReplace
                 : Move::kContinue;
    case Relation::kSilentOwner:
      // After a hand-over, this cluster has nothing more to archive.
      if (!facts.has_forked && !facts.is_fenced) return Move::kTakeBack;
      break;
    case Relation::kCopy:
      if (may_ask) return Move::kAskAndTakeProvisionally;
      break;
    case Relation::kUnrelated:
      // The cluster is still in the term in which it owned the archive. So its quorum has run all
      // the time, and the restore must be in another network. Old disks would begin a new term.
      if (!facts.is_fenced && WasDisplaced(head, facts.cluster, facts.timeline_of_term))
        return Move::kTakeBack;
      if (facts.lineage.timeline_id() != head.timeline_id()) break;
      if (facts.lineage.forced()) return Move::kTake;
      if (may_ask) return Move::kAskAndTakeProvisionally;
      break;
    case Relation::kFormerOwner:
      break;
  }
  return CheckOwnership(head, facts);
}

}  // namespace

bool HasConsentOf(const Owner& owner, const Facts& facts) {
  return std::ranges::contains(facts.ancestry.replaced(), owner.history());
}

// A copied disk has the owner's member list and incarnation too, so neither proves a restore.
bool Replaces(const Facts& facts, const Owner& owner) {
  const Owner& cluster = facts.cluster;
  if (IsSameIncarnation(cluster, owner) || ShareADirectory(cluster, owner)) return false;
  // Release 0.3 notes no addresses, but a cluster id is a hash of them.
  if (owner.voters().empty())
    return cluster.cluster_id() == owner.cluster_id() &&
           !std::ranges::contains(cluster.voters(), 0U);
  const auto taken = std::ranges::count_if(owner.voters(), [&](uint64_t address) {
    return address != 0 && std::ranges::contains(cluster.voters(), address);
  });
  if (2 * taken > owner.voters_size()) return true;
  const bool has_only_defaults =
      owner.sole_voter() != 0 && owner.seat().empty() && cluster.seat().empty();
  return HasConsentOf(owner, facts) &&
         (taken > 0 || ShareAnAdvertisedAddress(cluster, owner) || has_only_defaults);
}

Relation RelationOf(const Link& head, const Owner& cluster) {
  if (head.number() == 0) return Relation::kEmpty;
  if (IsSameCluster(head.owner(), cluster)) return Relation::kOwner;
  if (IsProvisional(head) && IsSameCluster(head.unasked().silent(), cluster))
    return Relation::kSilentOwner;
  if (IsSameIncarnation(head.owner(), cluster)) return Relation::kCopy;
  return WasOwner(head, cluster) ? Relation::kFormerOwner : Relation::kUnrelated;
}

absl::Status CheckOwnership(const Link& head, const Facts& facts) {
  if (facts.has_forked) {
    const bool is_silent = RelationOf(head, facts.cluster) == Relation::kSilentOwner;
    return Refusal("the archive has entries that this cluster lacks, up to ",
                   MomentText(is_silent ? head.unasked().silent_end() : head.end()),
                   ". If this cluster's disks have gone back, save its new writes with `datumctl "
                   "snapshot save`, stop it, and run `datumctl archive restore --timeline=",
                   is_silent ? head.unasked().silent_timeline() : head.timeline(),
                   "` with a bump. If a second cluster runs on copied disks, give the copy another "
                   "--archive-url. `datumctl archive claim --force` goes on without those entries");
  }
  const std::string owner = base::Hex(head.owner().cluster_id());
  switch (RelationOf(head, facts.cluster)) {
    case Relation::kEmpty:
      if (!facts.had_archive) return Refusal("the archive is empty");
      return Refusal(
          "the archive is empty, but this cluster had one, and a standby may have taken over "
          "there. Check the URL and the mount. If the archive is lost, `datumctl archive claim` "
          "begins another");
    case Relation::kSilentOwner:
      return Refusal("cluster ", owner, " has begun the provisional timeline ", head.timeline(),
                     ". `datumctl archive claim` ends it");
    case Relation::kFormerOwner:
      return Refusal("cluster ", owner, " has begun timeline ", head.timeline(),
                     ", so this one takes no writes");
    case Relation::kCopy:
      return Refusal(
          "the archive belongs to this member at other addresses, as if one of them came from "
          "copied "
          "disks. Give the copy another --archive-url. If this cluster has the right data, run "
          "`datumctl archive claim`");
    case Relation::kUnrelated: {
      const bool descends =
          std::ranges::contains(head.owner().ancestors(), facts.cluster.history());
      return Refusal("the archive belongs to another cluster (", owner,
                     descends ? ") that was made from this one" : ") with other data directories",
                     ". If the archive has the right data, restore it, or promote a standby. If "
                     "this cluster has, "
                     "run `datumctl archive claim`. If both must go on, use another --archive-url");
    }
    case Relation::kOwner:
      break;
  }
  return absl::OkStatus();
}

absl::StatusOr<Move> Decide(const Link& head, const Facts& facts, Order order) {
  if (order == Order::kNone) return DecideAlone(head, facts);
  absl::Status owns = CheckOwnership(head, facts);
  if (owns.ok()) return Move::kConfirm;
  const Relation relation = RelationOf(head, facts.cluster);
  if (relation == Relation::kSilentOwner && !facts.has_forked) return Move::kTakeBack;
  if (order == Order::kForcedClaim || relation == Relation::kEmpty) return Move::kTake;
  if (facts.has_forked) return owns;
  if (relation == Relation::kFormerOwner) {
    return Refusal(
        owns.message(),
        ". To switch back, keep this directory, and start a standby on another one. "
        "--force goes on without the writes of that timeline, and may use its revisions again");
  }
  // A supervisor may have started the members on empty disks. If that cluster took the archive, a
  // standby would drop the last copy of the data.
  if (!facts.was_restored && facts.revision < head.end().revision()) {
    return Refusal("this cluster has revision ", facts.revision, ", but the archive has ",
                   MomentText(head.end()),
                   ". Use `datumctl archive restore`, or promote a standby. --force replaces that "
                   "data, also on standbys");
  }
  return Move::kAskAndTake;
}

}  // namespace server::archive
