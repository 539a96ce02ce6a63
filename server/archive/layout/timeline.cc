// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/timeline.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/random.h"
#include "base/status.h"

namespace server::archive {
namespace {

constexpr int kFormerOwnersMax = 16;

// Long enough for an election with the default timeout, and a look.
constexpr base::Duration kAnswerPatience = std::chrono::seconds(3);
constexpr base::Duration kAnswerPause = std::chrono::milliseconds(500);
constexpr uint32_t kUploadMsMax = 30'000;
constexpr int kQuestionTries = 10;

bool ShareADirectory(const Owner& a, const Owner& b) {
  return std::ranges::find_first_of(a.directories(), b.directories()) != a.directories().end();
}

absl::Status StillArchives(const Link& head) {
  return absl::FailedPreconditionError(
      absl::StrCat("cluster ", base::Hex(head.owner().cluster_id()),
                   " still archives, and has reached ", MomentText(head.end()),
                   ". Run `datumctl archive hand-over` there, or stop it. --force fences it, and "
                   "loses its last writes"));
}

}  // namespace

bool IsSameCluster(const Owner& a, const Owner& b) {
  return a.cluster_id() == b.cluster_id() && ShareADirectory(a, b);
}

// Without the id, because --force-new-cluster must not lift a fence.
bool WasOwner(const Link& link, const Owner& cluster) {
  return !ShareADirectory(link.owner(), cluster) &&
         std::ranges::any_of(link.former_owners(),
                             [&](const Owner& former) { return ShareADirectory(former, cluster); });
}

bool WasRefused(const Link& link, uint64_t asker) {
  return std::ranges::count(link.refused(), asker) > 0;
}

void BeginRun(const Point& start, Link* link) {
  link->set_run_id(base::EntropySeed());
  link->set_run_start(link->number());
  *link->mutable_end() = start;
  link->clear_entry_crc();
  link->clear_handed_over();
}

void BeginTimeline(const Owner& owner, const Point& start, Link* link) {
  if (link->archive_id() == 0) link->set_archive_id(base::EntropySeed());
  if (link->has_owner()) *link->add_former_owners() = link->owner();
  if (link->former_owners_size() > kFormerOwnersMax)
    link->mutable_former_owners()->DeleteSubrange(0, 1);
  *link->mutable_owner() = owner;
  link->set_timeline(link->timeline() + 1);
  link->set_timeline_id(base::EntropySeed());
  link->set_highest_revision(std::max(link->highest_revision(), link->end().revision()));
  link->clear_gaps();
  link->clear_upload_ms();
  link->clear_refused();
  BeginRun(start, link);
}

absl::Status CheckOwnerIsGone(Chain* chain, uint64_t asker, const Wait& wait) {
  for (int tries = 1;; ++tries) {
    RETURN_IF_ERROR(chain->Refresh());
    if (chain->head().number() == 0 || chain->head().handed_over()) return absl::OkStatus();
    Link question = chain->Next();
    question.set_is_question(true);
    // The owner has not answered an earlier question.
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
    if (!chain->head().is_question()) return StillArchives(chain->head());
    return absl::AbortedError("another server wants to take the archive at the same time");
  }
  return absl::OkStatus();
}

}  // namespace server::archive
