// SPDX-License-Identifier: Apache-2.0

#include "server/start/restore_rules.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/canary.h"
#include "server/start/advice.h"
#include "server/start/agreement.h"
#include "server/start/cards.h"
#include "server/start/member_rules.h"
#include "server/start/sides.h"

namespace server::start {
namespace {

Decision Ignoring(const Facts& facts, std::string why) {
  Decision decision = Recording(facts);
  decision.notes.mutable_roster()->mutable_ancestry()->add_restore_ids(facts.flags.restore.id);
  decision.notes.set_ignored_restore(true);
  if (!facts.directory.has_member()) {
    decision.identity.set_heard_living_cluster(true);
    decision.identity.set_cluster_token(facts.flags.initial_cluster_token);
  }
  decision.event = "flag ignored flag=--restore-id";
  decision.why = std::move(why);
  decision.help = "another restore needs a new --restore-id";
  return decision;
}

// Nobody makes a directory only to replace it, so the flags are older than the directory. But they
// may spread the data of a single member to a longer list.
bool IsRestoredByHand(const Facts& facts) {
  const Directory& directory = facts.directory;
  const std::string& from = facts.flags.restore.from;
  const bool spreads = (from == "members" || from.starts_with("member:")) &&
                       std::ssize(facts.listed) > facts.roster().members_size();
  return directory.is_unused && directory.identity.restore_ids().empty() &&
         !directory.notes.ignored_restore() && !directory.notes.has_rival() && !spreads;
}

bool HasParty(const Card& card, const datum::start::Consent& consent) {
  return std::ranges::any_of(consent.parties(), [&](const Place& party) {
    return IsAt(party.name(), party.peer_urls(), card.place()) || Claims(card, party);
  });
}

// Joins the cluster that the restore has made, if the restore was meant for this data.
std::optional<Decision> JoinRestored(const Facts& facts, const Sides& sides,
                                     const std::string& id) {
  const Ancestry& own = facts.roster().ancestry();
  const bool has_consented = HasConsented(facts, id);
  const Card self = CardOf(facts);
  // The original of a copied directory may run elsewhere, and does not need the copy.
  const bool is_needed =
      sides.own.has_quorum &&
      (!has_consented || std::ranges::any_of(sides.own.answers, [&](const auto* answer) {
        return Claims(answer->card(), self.place());
      }));
  for (const Side& rival : sides.rivals) {
    for (const IntroduceResponse* answer : rival.answers) {
      if (std::ranges::count(answer->restore_ids(), id) == 0) continue;
      if (!IsRegisteredHere(answer->card()) && !Lists(self, answer->card().place())) continue;
      const Ancestry& restored = answer->card().roster().ancestry();
      const bool is_meant = has_consented || own.id() == 0 || store::HasReplaced(restored, own) ||
                            store::DescendsFrom(restored, own);
      // The original of a copy may have used the same name. And the list may have changed since the
      // consent.
      const bool is_tied = CanJoin(self, answer->card()) ||
                           HasParty(answer->card(), facts.directory.notes.consent());
      if (!is_meant || !is_tied || is_needed || answer->card().stage() == Card::YIELDS) continue;
      Decision decision = Rejoining(facts, *answer, "before-" + id, "the cluster was restored");
      if (has_consented) decision.identity.set_consented_to(id);
      return decision;
    }
  }
  return std::nullopt;
}

// The restore may be complete on a member that is down, and others may have joined that member.
Decision DecideCancellation(const Facts& facts, const Answers& answers, const Sides& sides) {
  const datum::start::Consent& consent = facts.directory.notes.consent();
  for (const std::string& id : consent.restore_ids()) {
    if (auto decision = JoinRestored(facts, sides, id)) return *std::move(decision);
  }
  const std::string ids = absl::StrJoin(consent.restore_ids(), ",");
  for (const Place& party : consent.parties()) {
    if (party.name() == facts.flags.name || sides.own.has_leader) continue;
    // The party may have moved since.
    const std::vector<std::string> urls =
        facts.listed.contains(party.name())
            ? facts.listed.at(party.name())
            : std::vector(party.peer_urls().begin(), party.peer_urls().end());
    const IntroduceResponse* const answer = AnswerOf(party.name(), urls, answers);
    if (answer != nullptr && answer->restore_offer().attempt() != consent.attempt()) continue;
    if (base::Planted("consent-forgotten")) continue;
    const Adviser adviser(facts);
    std::vector<Way> ways = adviser.Recovering();
    const bool still_restores = answer != nullptr;
    ways.insert(ways.begin(), WayOf(absl::StrCat("If ", party.name(), " can run"),
                                    {still_restores ? StepOf({party.name()}, Step::START_WITHOUT,
                                                             {"--restore-id", "--restore-from"})
                                                    : StepOf({party.name()}, Step::START)}));
    Decision decision =
        Waiting("waiting to cancel the restore id=" + ids, Reason::CANCELLATION_NEEDS_MEMBER,
                absl::StrCat("this member has consented, and ", party.name(),
                             " may have completed the restore"),
                ways);
    decision.waits_for_restarts = !IsRestartedLast(facts);
    return decision;
  }
  Decision decision = Recording(facts);
  decision.notes.clear_consent();
  decision.event = "restore cancelled id=" + ids;
  decision.why = "no member has completed it";
  return decision;
}

// The name was used, but not for the data in this directory.
Decision DecideUsedName(const Facts& facts, const Answers& answers, const Sides& sides) {
  const bool all_answer = std::ranges::all_of(facts.listed, [&](const auto& listed) {
    return listed.first == facts.flags.name ||
           AnswerOf(listed.first, listed.second, answers) != nullptr;
  });
  if (facts.directory.has_member() ? all_answer || sides.own.has_leader : !sides.rivals.empty())
    return Ignoring(facts, "this restore was done before");
  const Adviser adviser(facts);
  return Waiting("waiting to restore id=" + facts.flags.restore.id, Reason::RESTORE_DONE_BEFORE,
                 "this restore was done before, and the cluster may have newer data since",
                 {adviser.StartingSilent(),
                  adviser.Restoring("To restore the same source again", facts.flags.restore.from,
                                    "all writes since that source"),
                  adviser.Cancelling()});
}

Decision DecideOrder(const Facts& facts, const Answers& answers, const Card& self,
                     const Sides& sides) {
  const std::string& id = facts.flags.restore.id;
  const auto remembers = [&](const Side& side) {
    return std::ranges::any_of(side.answers, [&](const IntroduceResponse* answer) {
      return store::HasRestore(answer->card().roster().ancestry(), id) &&
             !IsCopyBeside(self, answer->card());
    });
  };
  if (remembers(sides.own)) return Ignoring(facts, "the cluster has used this name");
  if (auto decision = JoinRestored(facts, sides, id)) return *std::move(decision);
  // The traces of the present attempt may be newer than the answers.
  if (!HasConsented(facts, id)) {
    if (std::ranges::any_of(sides.rivals, remembers)) return DecideUsedName(facts, answers, sides);
    if (!facts.backups) return {Action::kReadBackups};
    if (!facts.archive) return {Action::kReadArchive};
    if (facts.backups->has_restore || facts.archive->has_restore)
      return DecideUsedName(facts, answers, sides);
    absl::Status read = facts.backups->read;
    // A member with data would remember the restore too. Otherwise only the archive can tell.
    if (!facts.directory.has_member() && sides.rivals.empty()) read.Update(facts.archive->read);
    if (!read.ok()) {
      return WaitingForTraces(
          facts, "waiting to restore id=" + id,
          absl::StrCat("this restore may have been done before: ", read.message()));
    }
  }
  if (!facts.source) return {Action::kFindSource};
  return DecideAgreement(facts, answers, self, sides);
}

}  // namespace

std::optional<Decision> DecideRestore(const Facts& facts) {
  const bool has_order = HasRestoreOrder(facts);
  if (!has_order && facts.staged) return Decision{Action::kUnstage};
  if (!has_order && !facts.directory.notes.has_consent()) return std::nullopt;
  if (has_order && IsRestoredByHand(facts) && !base::Planted("old-flags-undo-runbook"))
    return Ignoring(facts, "datumctl has just made this directory");
  if (!facts.answers) return Decision{Action::kLook};
  const Card self = CardOf(facts);
  const Sides sides(self, *facts.answers);
  return has_order ? DecideOrder(facts, *facts.answers, self, sides)
                   : DecideCancellation(facts, *facts.answers, sides);
}

}  // namespace server::start
