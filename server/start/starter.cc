// SPDX-License-Identifier: Apache-2.0

#include "server/start/starter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/status.h"
#include "glog/logging.h"
#include "server/start/rules.h"

namespace server::start {
namespace {

// While the member waits, it fetches these facts again after this time.
constexpr base::Duration kTracesLifetime = std::chrono::seconds(2);
constexpr base::Duration kSourceLifetime = std::chrono::seconds(10);

}  // namespace

absl::StatusOr<Decision> Starter::Next() {
  if (!std::exchange(is_inspected_, true)) {
    ASSIGN_OR_RETURN(facts_.directory, host_->Inspect());
  }
  for (;;) {
    Decision decision = Decide(facts_);
    ASSIGN_OR_RETURN(const bool has_fetched, Fetch(decision));
    if (has_fetched) continue;
    const bool ends = decision.action == Action::kWait || decision.action == Action::kRefuse;
    CHECK(!ends || decision.advice.reason() != datum::inspect::NO_REASON) << decision.why;
    if (decision.action != Action::kListen) facts_.advice = decision.advice;
    return decision;
  }
}

absl::StatusOr<bool> Starter::Fetch(const Decision& decision) {
  switch (decision.action) {
    case Action::kLook:
    case Action::kLookForLeader:
      RETURN_IF_ERROR(Look(decision.action == Action::kLookForLeader));
      return true;
    case Action::kReadLog: {
      ASSIGN_OR_RETURN(facts_.unnoted, host_->ReadLog());
      return true;
    }
    case Action::kReadContents:
      facts_.contents = host_->ReadContents();
      // Asking again also shows the new card, which the other members need for their advice.
      facts_.answers.reset();
      return true;
    case Action::kReadBackups:
      facts_.backups = host_->ReadBackups();
      traces_due_ = clock_->Now() + kTracesLifetime;
      return true;
    case Action::kReadArchive:
      facts_.archive = host_->ReadArchive();
      traces_due_ = clock_->Now() + kTracesLifetime;
      return true;
    case Action::kPlanFirstStart: {
      ASSIGN_OR_RETURN(facts_.first_start, host_->PlanFirstStart(facts_.directory.identity));
      facts_.answers.reset();
      return true;
    }
    case Action::kFindSource: {
      absl::StatusOr<Source> source = host_->FindSource(facts_.directory.identity);
      if (absl::IsInvalidArgument(source.status()) || absl::IsCancelled(source.status()))
        return source.status();
      facts_.source = std::move(source);
      source_due_ = clock_->Now() + kSourceLifetime;
      facts_.answers.reset();
      return true;
    }
    case Action::kAskFounders:
      Introduce(decision);
      return true;
    default:
      return false;
  }
}

// A member opens its port before it asks the others. So if two members start together, at least one
// sees the other.
absl::Status Starter::Look(bool for_leader) {
  facts_.free_bytes = host_->FreeBytes();
  RETURN_IF_ERROR(host_->Show(EarlyAnswers(facts_)));
  if (!listens_since_) listens_since_ = clock_->Now();
  facts_.listened = clock_->Now() - *listens_since_;
  facts_.answers = host_->Look(facts_, for_leader);
  facts_.is_introduced = false;
  return absl::OkStatus();
}

void Starter::Introduce(const Decision& decision) {
  facts_.is_introduced = true;
  if (!facts_.answers) return;
  for (ListedMembers::Answered& answer : host_->Introduce(decision.introductions)) {
    *std::ranges::find(*facts_.answers, answer.address, &ListedMembers::Answered::address) = answer;
  }
}

absl::StatusOr<bool> Starter::CarryOut(const Decision& decision) {
  switch (decision.action) {
    case Action::kAskToJoin:
      Introduce(decision);
      return true;
    case Action::kRecord:
    case Action::kFound:
    case Action::kJoin:
      RETURN_IF_ERROR(host_->Record(decision));
      facts_.directory.identity = decision.identity;
      facts_.directory.notes = decision.notes;
      facts_.directory.has_voted |= decision.action == Action::kJoin;
      if (listens_since_) RETURN_IF_ERROR(host_->Show(EarlyAnswers(facts_)));
      return true;
    case Action::kRehearse:
    case Action::kStage:
      return Stage(decision);
    case Action::kUnstage:
      host_->Unstage();
      facts_.staged.reset();
      break;
    case Action::kListen:
    case Action::kWait:
      facts_.held_until = std::max(facts_.held_until, facts_.listened + decision.holds_for);
      ForgetWhatMayChange();
      break;
    default:
      RETURN_IF_ERROR(host_->Change(decision, facts_.directory));
      is_inspected_ = false;
      facts_.staged.reset();
      facts_.source.reset();
      facts_.unnoted.reset();
      facts_.contents.reset();
      facts_.first_start.reset();
  }
  facts_.answers.reset();
  return true;
}

absl::StatusOr<bool> Starter::Stage(const Decision& decision) {
  absl::StatusOr<Staged> staged = host_->Stage(facts_.directory.identity, decision.plan);
  if (absl::IsCancelled(staged.status())) return staged.status();
  facts_.answers.reset();
  if (!staged.ok()) {
    facts_.source.emplace(staged.status());
    source_due_ = clock_->Now() + kSourceLifetime;
    return false;
  }
  if (decision.action == Action::kStage) {
    facts_.staged = *std::move(staged);
  } else {
    facts_.rehearsed_bytes = staged->state_bytes;
    host_->Unstage();
  }
  return true;
}

void Starter::ForgetWhatMayChange() {
  const base::TimePoint now = clock_->Now();
  const bool lacks_source =
      facts_.source && (!facts_.source->ok() || (*facts_.source)->rank.empty());
  if (lacks_source && now >= source_due_) facts_.source.reset();
  // A restore that has looked for its source needs no traces any more, and an archive that hangs
  // would slow each round.
  if (now < traces_due_ || facts_.source) return;
  facts_.archive.reset();
  // Only backups that were found, or a restore, make the member wait. An unreadable --backup-dir
  // does not, so it is not read again.
  if (facts_.backups && (!facts_.backups->data.empty() || HasPendingRestore(facts_)))
    facts_.backups.reset();
}

}  // namespace server::start
