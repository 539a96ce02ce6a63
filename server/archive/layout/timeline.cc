// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/timeline.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/log_values.h"
#include "base/random.h"
#include "base/status.h"

namespace server::archive {
namespace {

using datum::archive::Unasked;

constexpr int kFormerOwnersMax = 16;
constexpr int kAbandonedMax = 32;

// Long enough for an election with the default timeout, and a poll.
constexpr base::Duration kAnswerPatience = std::chrono::seconds(3);
constexpr base::Duration kAnswerPause = std::chrono::milliseconds(100);
constexpr uint32_t kUploadMsMax = 30'000;
constexpr int kQuestionTries = 10;

// False if the timeline has begun without an operator's claim or promotion.
bool HasConsent(const Link& link) {
  return !link.has_unasked() || link.unasked().timeline_id() != link.timeline_id();
}

uint32_t LastConsented(const Link& link) {
  return HasConsent(link) ? link.timeline() : link.unasked().consented();
}

const auto& DisplacedOf(const Link& link) {
  return (HasConsent(link) ? Unasked::default_instance() : link.unasked()).displaced();
}

// Returns the part of link.unasked() that the next timeline without consent inherits.
Unasked WithoutSilentOwner(const Link& link) {
  Unasked unasked;
  unasked.set_timeline_id(link.timeline_id());
  unasked.set_consented(LastConsented(link));
  *unasked.mutable_displaced() = DisplacedOf(link);
  return unasked;
}

// Each later object repeats the record, so it keeps only what a fence needs.
Owner Shortened(const Owner& owner) {
  Owner shortened;
  shortened.set_cluster_id(owner.cluster_id());
  shortened.set_history(owner.history());
  *shortened.mutable_directories() = owner.directories();
  return shortened;
}

void AddFormerOwner(const Owner& owner, Link* link) {
  *link->add_former_owners() = Shortened(owner);
  if (link->former_owners_size() > kFormerOwnersMax)
    link->mutable_former_owners()->DeleteSubrange(0, 1);
}

void NextTimeline(const Owner& owner, const Point& start, Link* link) {
  if (link->archive_id() == 0) link->set_archive_id(base::EntropySeed());
  *link->mutable_owner() = owner;
  link->set_timeline(link->timeline() + 1);
  link->set_timeline_id(base::EntropySeed());
  if (link->has_unasked()) link->mutable_unasked()->set_timeline_id(link->timeline_id());
  link->set_highest_revision(std::max(link->highest_revision(), link->end().revision()));
  link->clear_gaps();
  link->clear_upload_ms();
  link->clear_look_ms();
  BeginRun(start, link);
}

absl::Status StillArchives(const Link& head) {
  return absl::FailedPreconditionError(
      absl::StrCat("cluster ", base::Hex(head.owner().cluster_id()),
                   " still archives, and has reached ", MomentText(head.end()),
                   ". Run `datumctl archive hand-over` there, or stop it. --force fences it, and "
                   "loses its last writes"));
}

}  // namespace

bool ShareADirectory(const Owner& a, const Owner& b) {
  return std::ranges::find_first_of(a.directories(), b.directories()) != a.directories().end();
}

bool ShareAnAdvertisedAddress(const Owner& a, const Owner& b) {
  return std::ranges::find_first_of(a.seat(), b.seat()) != a.seat().end();
}

bool IsSameIncarnation(const Owner& a, const Owner& b) {
  if (a.history() != 0 && b.history() != 0) return a.history() == b.history();
  return a.cluster_id() == b.cluster_id() && ShareADirectory(a, b);
}

bool IsSameCluster(const Owner& a, const Owner& b) {
  if (base::Planted("clone-is-owner")) return IsSameIncarnation(a, b);
  return IsSameIncarnation(a, b) && (a.sole_voter() != b.sole_voter() || a.seat().empty() ||
                                     b.seat().empty() || ShareAnAdvertisedAddress(a, b));
}

bool WasOwner(const Link& link, const Owner& cluster) {
  // A common data directory is enough, because --force-new-cluster must not lift a fence.
  const auto is_related = [&](const Owner& other) {
    return IsSameIncarnation(other, cluster) || ShareADirectory(other, cluster);
  };
  return !is_related(link.owner()) &&
         !(IsProvisional(link) && is_related(link.unasked().silent())) &&
         std::ranges::none_of(DisplacedOf(link), is_related, &Unasked::Displaced::owner) &&
         std::ranges::any_of(link.former_owners(), is_related);
}

bool WasDisplaced(const Link& link, const Owner& cluster, uint32_t timeline) {
  return std::ranges::any_of(DisplacedOf(link), [&](const Unasked::Displaced& displaced) {
    return displaced.timeline() == timeline && IsSameIncarnation(displaced.owner(), cluster);
  });
}

bool IsProvisional(const Link& link) { return !HasConsent(link) && link.unasked().has_silent(); }

bool MayLoad(const Manifest& backup, const Link& last, const Link& head) {
  if (backup.timeline_id() == last.timeline_id()) return true;
  if (backup.timeline_id() != head.timeline_id() || IsProvisional(head)) return false;
  // A cluster with a provisional timeline can have a standby too. That standby must keep its data
  // if the silent owner takes the archive back.
  return !IsProvisional(last) || LastConsented(head) >= last.timeline();
}

bool WasRefused(const Link& link, uint64_t asker) {
  return std::ranges::contains(link.refused(), asker);
}

void BeginRun(const Point& start, Link* link) {
  link->set_run_id(base::EntropySeed());
  link->set_run_start(link->number());
  *link->mutable_end() = start;
  link->clear_entry_crc();
  link->clear_handed_over();
}

void ReplaceSilentOwner(bool has_consented, Link* link) {
  if (!IsProvisional(*link)) return;
  Unasked unasked = WithoutSilentOwner(*link);
  unasked.set_consented(link->timeline());
  if (has_consented || base::Planted("address-is-consent")) {
    AddFormerOwner(link->unasked().silent(), link);
  } else {
    Unasked::Displaced* const displaced = unasked.add_displaced();
    *displaced->mutable_owner() = Shortened(link->unasked().silent());
    displaced->set_timeline(link->unasked().silent_timeline());
    if (unasked.displaced_size() > kFormerOwnersMax)
      unasked.mutable_displaced()->DeleteSubrange(0, 1);
  }
  *link->mutable_unasked() = std::move(unasked);
}

void ConfirmTimeline(Link* link) {
  for (const auto& displaced : DisplacedOf(*link)) AddFormerOwner(displaced.owner(), link);
  if (IsProvisional(*link)) AddFormerOwner(link->unasked().silent(), link);
  // The empty record says that the link still has the refusals of earlier timelines.
  if (link->has_unasked()) link->mutable_unasked()->Clear();
}

void BeginTimeline(const Owner& owner, const Point& start, Link* link) {
  ConfirmTimeline(link);
  link->clear_unasked();
  if (link->has_owner()) AddFormerOwner(link->owner(), link);
  link->clear_refused();
  NextTimeline(owner, start, link);
}

void BeginProvisionalTimeline(const Owner& owner, const Point& start, Link* link) {
  if (base::Planted("silence-is-consent")) return BeginTimeline(owner, start, link);
  if (!IsProvisional(*link)) {
    Unasked unasked = WithoutSilentOwner(*link);
    *unasked.mutable_silent() = link->owner();
    unasked.set_silent_timeline(link->timeline());
    *unasked.mutable_silent_end() = link->end();
    if (link->has_entry_crc()) unasked.set_silent_crc(link->entry_crc());
    *link->mutable_unasked() = std::move(unasked);
  }
  NextTimeline(owner, start, link);
}

void TakeTimelineBack(const Owner& owner, uint32_t own, const Point& start, Link* link) {
  for (uint32_t ended = own; ended < link->timeline();) {
    link->add_abandoned(++ended);
    if (link->abandoned_size() > kAbandonedMax)
      link->mutable_abandoned()->erase(link->abandoned().begin());
  }
  *link->mutable_unasked() = WithoutSilentOwner(*link);
  auto* const displaced = link->mutable_unasked()->mutable_displaced();
  while (!displaced->empty() && displaced->rbegin()->timeline() >= own) displaced->RemoveLast();
  NextTimeline(owner, start, link);
  // The archive lacks what the owner wrote while it was silent.
  link->set_gaps(1);
}

// Asks even if the head notes a hand-over, because `claim --force` can end a hand-over without
// reaching the archive.
absl::StatusOr<Answer> AskOwner(Chain* chain, uint64_t asker, const Wait& wait) {
  for (int tries = 1;; ++tries) {
    RETURN_IF_ERROR(chain->Refresh());
    if (chain->head().number() == 0) return Answer::kNone;
    Link question = chain->Next();
    question.set_is_question(true);
    // If the head is a question, the owner has not answered it. So its asker is not refused.
    *question.mutable_refused() = chain->head().refused();
    question.set_asker(asker);
    absl::Status asked = chain->Append(std::move(question));
    if (asked.ok()) break;
    if (!absl::IsAborted(asked)) return asked;
    if (tries == kQuestionTries) return StillArchives(chain->head());
  }
  const uint64_t question = chain->head().number();
  // An owner answers when its present upload has ended.
  const base::Duration patience =
      kAnswerPatience +
      2 * std::chrono::milliseconds(std::min(chain->head().upload_ms(), kUploadMsMax));
  for (base::Duration waited{}; waited < patience; waited += kAnswerPause) {
    if (!wait(kAnswerPause)) return absl::CancelledError("the server stops");
    RETURN_IF_ERROR(chain->Refresh());
    if (chain->head().number() == question) continue;
    if (chain->head().is_question())
      return absl::AbortedError("another server wants to take the archive at the same time");
    if (chain->head().handed_over()) return Answer::kHandedOver;
    return StillArchives(chain->head());
  }
  return Answer::kNone;
}

}  // namespace server::archive
