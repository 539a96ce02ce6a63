// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/waiting.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/status.h"
#include "base/time.h"
#include "base/utf8.h"
#include "client/ctl/applications/applications.h"
#include "client/ctl/applications/later_changes.h"
#include "client/ctl/applications/stages.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/text.h"
#include "common/verdicts.h"
#include "store/policy/refusal.h"

namespace client {
namespace {

using common::Verdicts;
using datum::applications::Application;
using datum::applications::ListResponse;
using datum::applications::MemberApplications;
using datum::policy::Outcome;
using datum::policy::Verdict;

// Extra time after --wait's timeout, because a new leader begins the cluster's wait anew.
constexpr absl::Duration kTimeForElection = absl::Seconds(15);

void PrintGroup(const char* title, const Verdict::Group& group,
                std::string (*line_of)(const Application&)) {
  for (const Application& application : group.first())
    std::cerr << title << line_of(application) << "\n";
  if (group.count() > group.first_size())
    std::cerr << title << group.count() - group.first_size() << " more\n";
}

std::string NotKnownAfter(const Command& command, int64_t revision) {
  return absl::StrCat("not all applications are known to have revision ", revision, " after ",
                      absl::FormatDuration(command.arguments.keys.wait_timeout));
}

// Prints the verdict. `polled` is the status of the last poll. Errors: Aborted for a refusal.
absl::Status ReportVerdict(const Command& command, const Verdict& verdict,
                           const absl::Status& polled = {}) {
  ProgressOutput(command) << "Revision " << verdict.revision() << " is accepted by "
                          << CountOfApplications(verdict.accepted()) << "\n";
  PrintGroup("Needs a restart: ", verdict.restarts(), [](const Application& one) {
    return one.has_report() ? Who(one) + ": " + base::Printable(one.report().needs_restart())
                            : "unlisted application";
  });
  PrintGroup("Accepted only with the values of a rollout: ", verdict.canaries(), Who);
  PrintGroup("Refused by ", verdict.refused(), [](const Application& one) {
    return Who(one) + ": " + ReasonIn(one, one.report().refusal());
  });
  PrintGroup("No answer from ", verdict.pending(), Who);
  PrintGroup("Gone without an answer: ", verdict.gone(), Who);
  if (const auto& silent = verdict.silent_members(); !silent.empty())
    std::cerr << "No list from " << Examples({silent.begin(), silent.end()}, "member") << "\n";
  if (verdict.refused().count() > 0) {
    return absl::AbortedError(absl::StrCat("revision ", verdict.revision(), " is refused by ",
                                           CountOfApplications(verdict.refused().count())));
  }
  if (!MayPollAgain(polled)) return polled;
  if (verdict.is_late())
    return absl::DeadlineExceededError(absl::StrCat(NotKnownAfter(command, verdict.revision()),
                                                    polled.ok() ? "" : ": ", polled.message()));
  if (verdict.gone().count() == 0) return absl::OkStatus();
  const std::string text = CountOfApplications(verdict.gone().count()) + " left without an answer";
  return store::IsRefusal(verdict) ? absl::AbortedError(text) : absl::UnavailableError(text);
}

// Returns false if `is_done` has not been true within `timeout`.
bool PollUntil(absl::Duration timeout, absl::FunctionRef<bool()> is_done) {
  const base::SystemClock clock;
  for (const base::TimePoint began = clock.Now(); !is_done();) {
    const absl::Duration waited = absl::FromChrono(clock.Now() - began);
    if (waited >= timeout) return false;
    absl::SleepFor(std::clamp(waited / 8, absl::Milliseconds(10), absl::Milliseconds(500)));
  }
  return true;
}

// Errors: NotFound or Unimplemented if the cluster has no wait for this revision.
absl::StatusOr<Outcome> AwaitOutcome(const Command& command, int64_t revision,
                                     bool (Outcome::*is_ready)() const) {
  datum::policy::OutcomeRequest request;
  request.set_revision(revision);
  absl::StatusOr<datum::policy::OutcomeResponse> answer;
  const auto ask = [&] {
    answer = command.client->RolloutOutcome(request);
    return answer.ok() ? (answer->outcome().*is_ready)() : !MayPollAgain(answer.status());
  };
  if (!PollUntil(command.arguments.keys.wait_timeout, ask) &&
      (IsInDoubt(answer.status()) || !PollUntil(kTimeForElection, ask))) {
    return absl::AbortedError(absl::StrCat(NotKnownAfter(command, revision),
                                           answer.ok() ? "" : ": ", answer.status().message(),
                                           ". The cluster goes on waiting"));
  }
  RETURN_IF_ERROR(answer.status());
  return answer->outcome();
}

// Prints the undo, waits for its verdict, and returns a sentence about the result.
std::string ReportUndo(const Command& command, int64_t undone_as,
                       absl::FunctionRef<absl::Status()> await) {
  ProgressOutput(command) << "Rolled back as revision " << undone_as << "\n" << std::flush;
  const absl::Status judged = await();
  return absl::StrCat("It was rolled back", judged.ok() ? "" : ", but ", judged.message());
}

// Says whether the cluster has undone a change that has failed. Calls ReportUndo if it has.
std::string DescribeUndo(const Command& command, const Outcome& outcome) {
  if (!outcome.undo_failure().empty()) return "The rollback has failed: " + outcome.undo_failure();
  if (outcome.undone_as() == 0) return "The change stays";
  return ReportUndo(command, outcome.undone_as(), [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const Outcome last,
                     AwaitOutcome(command, outcome.revision(), &Outcome::is_over));
    return ReportVerdict(command, last.undo_verdict());
  });
}

// The parts of `outer` that applications follow, each with whether an application has had keys.
std::map<std::string, bool> PrefixesWithin(const std::string& outer, const ListResponse& listing) {
  std::map<std::string, bool> all;
  for (const MemberApplications& member : listing.members()) {
    for (const Application& application : member.applications()) {
      const datum::applications::ReportRequest& report = application.report();
      // Datum 0.3 reports only the acceptance.
      const bool had_keys = report.had_keys() || report.accepted_revision() > 0;
      for (const std::string& prefix : report.prefixes()) {
        if (prefix.starts_with(outer) || outer.starts_with(prefix))
          all[std::max(prefix, outer)] |= had_keys;
      }
    }
  }
  return all;
}

// Writes a plan, and waits for the applications. Usually the cluster judges and undoes the change.
// This class does so itself before format 7, beyond the cluster's bounds for waits, and if there is
// nothing to write.
class Waiter {
 public:
  Waiter(const Command& command, Plan* plan)
      : command_(command), wanted_(command.arguments.keys), plan_(*plan) {}

  absl::Status Run(const std::string& message, Asks asks) {
    if (wanted_.waits() && plan_.Keys(Plan::kChanged).empty()) FindEarlierChanges();
    // The rights of `put` and `del` need not cover a prefix.
    if (wanted_.waits() || (wanted_.rolls_out() && !plan_.prefix().empty()))
      RETURN_IF_ERROR(ListBeforeWrite());
    plan_.ExpectApplications(VerdictsOn(plan_.present().revision + 1).size());
    ASSIGN_OR_RETURN(const int64_t written, plan_.Run(command_, message, asks));
    std::cout.flush();
    if (!wanted_.waits() || wanted_.dry_run) return absl::OkStatus();
    if (plan_.proposal().id() != 0) {
      RETURN_IF_ERROR(AwaitProposal(command_, plan_.proposal()));
      return written == 0 ? absl::OkStatus()
                          : CheckNotReplaced(*command_.client, plan_, written, listing_);
    }
    // The canaries of a withdrawn rollout must return first.
    if (written == 0 && plan_.has_replaced()) RETURN_IF_ERROR(ListBeforeWrite());
    RETURN_IF_ERROR(FindLastChanges(listing_));
    ASSIGN_OR_RETURN(const Outcome outcome, AskCluster(written));
    absl::Status judged =
        outcome.has_verdict() ? ReportVerdict(command_, outcome.verdict()) : Await(written);
    if (judged.ok()) return CheckNotReplaced(*command_.client, plan_, written, listing_);
    if (written == 0) {
      return absl::AbortedError(absl::StrCat(judged.message(),
                                             ". An earlier run has written these keys. "
                                             "`datumctl rollback --undo` takes a revision back"));
    }
    const absl::Status is_own = absl::IsAborted(judged)
                                    ? CheckNotRestored(*command_.client, plan_, written)
                                    : absl::OkStatus();
    if (is_own == Restored()) return Restored();
    const bool undoes =
        absl::IsAborted(judged) && wanted_.rollback_on_refusal && outcome.undone_as() == 0;
    const std::string fate = undoes                ? Undo(written, is_own)
                             : MayBeUndone(judged) ? "The cluster may still roll it back"
                                                   : DescribeUndo(command_, outcome);
    return absl::AbortedError(absl::StrCat(judged.message(), ". ", fate));
  }

 private:
  // Lists the applications first, so that one that the change kills counts as gone.
  absl::Status ListBeforeWrite() {
    ASSIGN_OR_RETURN(
        listing_, ListApplications(*command_.client, plan_.prefix(), 0, plan_.present().revision));
    bool is_followed = !listing_.removed_ids().empty();
    for (const MemberApplications& member : listing_.members()) {
      is_followed = is_followed || !member.applications().empty() ||
                    member.outcome() == MemberApplications::UNREACHABLE;
      if (member.outcome() != MemberApplications::TOO_OLD) continue;
      plan_.Warn("the member " + GoQuoted(member.name()) + " is too old to list its applications");
    }
    if (!is_followed) plan_.Warn("no application reports on " + GoQuoted(plan_.prefix()));
    if (is_followed && wanted_.rolls_out()) WarnOfOfflineKeys();
    return absl::OkStatus();
  }

  // The canaries of other keys would carry these along.
  void WarnOfOfflineKeys() {
    const auto followed = PrefixesWithin(plan_.prefix(), listing_);
    std::vector<std::string> keys = plan_.Keys(Plan::kChanged);
    std::erase_if(keys, [&](const std::string& key) {
      const auto has_key = [&](const auto& each) { return key.starts_with(each.first); };
      const std::string folder = key.substr(0, key.rfind('/') + 1);
      const auto stored = plan_.present().datums.lower_bound(folder);
      const bool is_new =
          stored == plan_.present().datums.end() || !stored->first.starts_with(folder);
      return is_new || std::ranges::any_of(followed, has_key);
    });
    if (!keys.empty()) plan_.Warn("no connected application can try " + Examples(keys));
  }

  // Without a write, the applications must have the keys as they are. So a second run of a refused
  // change fails too.
  void FindEarlierChanges() {
    bool deletes = plan_.owns_prefix();
    for (const std::string& key : plan_.Keys(Plan::kAll)) {
      const datum::config::Change* const datum = plan_.present().Find(key);
      deletes |= datum == nullptr;
      if (datum != nullptr) earlier_.emplace_back(key, datum->mod_revision());
    }
    if (deletes) deletes_until_ = plan_.present().revision;
  }

  // A delete leaves no key with a revision, so applications must accept their prefix's last change.
  absl::Status FindLastChanges(const ListResponse& listing) {
    if (deletes_until_ == 0) return absl::OkStatus();
    for (const auto& [prefix, had_keys] : PrefixesWithin(plan_.prefix(), listing)) {
      if (plan_.Excludes(prefix.substr(0, prefix.rfind('/') + 1))) continue;
      if (!last_changes_.contains(prefix)) {
        const auto keys = PrefixOf(prefix);
        ASSIGN_OR_RETURN(const auto last, LastChangesOf(*command_.client, keys.key(),
                                                        keys.range_end(), deletes_until_));
        last_changes_[prefix] = last.changes().empty() ? 0 : last.changes(0).mod_revision();
      }
      // The history has no change, perhaps after a compaction. Verdicts ignores an application that
      // needs revision 0. With 1, it still sees a refusal and `may_lack_delete`.
      if (had_keys && last_changes_[prefix] == 0) last_changes_[prefix] = 1;
    }
    return absl::OkStatus();
  }

  // Returns true if the wait is over. A member that was silent may bring new prefixes.
  absl::StatusOr<bool> Poll(common::Verdicts* verdicts, int64_t revision) {
    ASSIGN_OR_RETURN(const ListResponse listing,
                     ListApplications(*command_.client, plan_.prefix(), revision, deletes_until_,
                                      plan_.Keys(Plan::kChanged)));
    RETURN_IF_ERROR(FindLastChanges(listing));
    for (const auto& change : last_changes_) verdicts->Add(change);
    return verdicts->Take(listing, clock_.Now());
  }

  common::Verdicts VerdictsOn(int64_t written) const {
    common::Verdicts::Keys keys = earlier_;
    keys.insert(keys.end(), last_changes_.begin(), last_changes_.end());
    for (const std::string& key : plan_.Keys(Plan::kChanged)) keys.emplace_back(key, written);
    common::Verdicts verdicts(std::move(keys), written == 0 ? plan_.present().revision : written,
                              clock_.Now());
    verdicts.Take(listing_, clock_.Now());
    return verdicts;
  }

  // Returns an empty outcome if the cluster has no wait for the change.
  absl::StatusOr<Outcome> AskCluster(int64_t written) {
    if (written == 0) return Outcome();
    absl::StatusOr<Outcome> outcome = AwaitOutcome(command_, written, &Outcome::has_verdict);
    if (absl::IsAborted(outcome.status())) {
      // The wait has timed out. Still print the usual lines, because scripts parse them.
      ReportVerdict(command_, VerdictsOn(written).Result()).IgnoreError();
      return outcome;
    }
    asked_ = outcome.status();
    if (!outcome.ok()) return Outcome();
    // The cluster doubts a wait without applications while a member is silent. This command has
    // listed them before its write.
    Verdict& verdict = *outcome->mutable_verdict();
    if (verdict.accepted() + verdict.gone().count() + verdict.pending().count() +
            VerdictsOn(written).size() ==
        0)
      verdict.clear_is_late();
    return outcome;
  }

  // True if the cluster may have a wait that this caller cannot see, and may still undo the change.
  // That happens when the caller's login has ended, or the caller has lost the right.
  bool MayBeUndone(const absl::Status& judged) const {
    if (!wanted_.rollback_on_refusal || asked_.ok() || absl::IsUnimplemented(asked_)) return false;
    return !absl::IsNotFound(asked_) || absl::IsPermissionDenied(judged);
  }

  absl::Status Await(int64_t written) {
    common::Verdicts verdicts = VerdictsOn(written);
    const int64_t revision = verdicts.Result().revision();
    absl::Status polled;
    const bool is_done = PollUntil(wanted_.wait_timeout, [&] {
      const absl::StatusOr<bool> is_over = Poll(&verdicts, revision);
      polled = is_over.status();
      return is_over.value_or(!MayPollAgain(polled));
    });
    return ReportVerdict(command_, verdicts.Result(!is_done), polled);
  }

  std::string Undo(int64_t written, const absl::Status& is_own) {
    const std::string message = store::MessageOfUndo(written);
    const auto undone = !is_own.ok() ? is_own : WhileBusy(absl::Seconds(1), [&] {
      return plan_.Undo(*command_.client, written, message);
    });
    if (!undone.ok()) return absl::StrCat("The rollback has failed: ", undone.status().message());
    return ReportUndo(command_, *undone, [&] { return Await(*undone); });
  }

  const Command& command_;
  const PrefixArguments& wanted_;
  Plan& plan_;
  const base::SystemClock clock_;
  // The applications before the write.
  ListResponse listing_;
  // Why AskCluster has got no outcome.
  absl::Status asked_;
  // The rest is only set if there is nothing to write.
  common::Verdicts::Keys earlier_;
  int64_t deletes_until_ = 0;
  std::map<std::string, int64_t> last_changes_;
};

}  // namespace

int WriteAndWait(const Command& command, Plan* plan, const std::string& message, Asks asks) {
  const absl::Status done = Waiter(command, plan).Run(message, asks);
  return done.ok() ? kDone : Fail(done, kFailed);
}

absl::Status AwaitProposal(const Command& command, datum::policy::Proposal proposal) {
  const PrefixArguments& wanted = command.arguments.keys;
  // A review can take days, and the cluster rolls back without us.
  const bool is_in_review = proposal.revision() == 0 && !proposal.rollout().has_begun();
  if (is_in_review ? !wanted.wait : !wanted.waits()) return absl::OkStatus();
  if (proposal.revision() == 0) {
    ASSIGN_OR_RETURN(proposal, FollowProposal(command, proposal));
    ProgressOutput(command) << "Written as revision " << proposal.revision() << "\n" << std::flush;
  }
  return AwaitVerdict(command, proposal.revision());
}

absl::Status AwaitVerdict(const Command& command, int64_t revision) {
  ASSIGN_OR_RETURN(const Outcome outcome, AwaitOutcome(command, revision, &Outcome::has_verdict));
  const absl::Status judged = ReportVerdict(command, outcome.verdict());
  if (!judged.ok())
    return absl::AbortedError(absl::StrCat(judged.message(), ". ", DescribeUndo(command, outcome)));
  if (!outcome.is_replaced()) return absl::OkStatus();
  return absl::AbortedError(
      "somebody has changed one of its keys again, so the applications may have accepted only "
      "that");
}

}  // namespace client
