// SPDX-License-Identifier: Apache-2.0

#include "server/start/rules.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/start/advice.h"
#include "server/start/joining_rules.h"
#include "server/start/member_rules.h"
#include "server/start/restore_rules.h"
#include "server/start/roster.h"

namespace server::start {
namespace {

std::optional<Decision> DecideStandby(const Facts& facts) {
  const Directory& directory = facts.directory;
  const Words here = {facts.flags.name};
  const bool has_flag = facts.flags.IsStandby();
  switch (directory.standby) {
    case Directory::Standby::kPromoted:
      return std::nullopt;
    case Directory::Standby::kPromotes:
      return Decision{.action = Action::kFinishPromotion, .why = "this standby was promoted"};
    case Directory::Standby::kFollows:
      if (has_flag) break;
      return Refusal(
          Reason::STANDBY_WITHOUT_FLAG,
          absl::StrCat("data directory ", facts.flags.data_dir, " is that of a standby"),
          {WayOf("To follow the archive at URL, or to run `datumctl standby promote` afterwards",
                 {StepOf(here, Step::START, {"--standby-of=URL"})})});
    case Directory::Standby::kNever:
      if (!has_flag) return std::nullopt;
      if (!directory.has_files && directory.folder.kind == MemberFolder::Kind::kNone) break;
      return Refusal(
          Reason::MEMBER_WITH_STANDBY_FLAG,
          absl::StrCat(
              "data directory ", facts.flags.data_dir,
              " is that of a member, but --standby-of needs an empty one; nothing was changed"),
          {WayOf("To run a standby",
                 {StepOf(here, Step::START, {"--data-dir=" + directory.path + "/standby.datum"})},
                 "none. Keep the old files, which may have writes that the archive lacks"),
           WayOf("To run the member", {StepOf(here, Step::START_WITHOUT, {"--standby-of"})})});
  }
  return Decision{.action = Action::kFollow, .why = "the server has --standby-of"};
}

Way Running(const Facts& facts, const std::string& condition, const Words& command,
            const std::string& cost) {
  const Words here = {facts.flags.name};
  return WayOf(condition, {StepOf(here, Step::RUN, command), StepOf(here, Step::START)}, cost);
}

Way BeginningEmpty(const Facts& facts) {
  const std::string folder = facts.directory.path + "/member";
  const std::string aside = absl::StrCat(folder, ".old-", absl::Hex(facts.process >> 48U));
  return Running(facts, "To start without data", {"mv", folder, aside},
                 "an only member then serves an empty store");
}

// Datum keeps a placeholder at member/, so that it notices a runbook that removes or replaces that
// folder. This refuses a placeholder that does not belong to the data beside it.
std::optional<Decision> DecidePlaceholder(const Facts& facts) {
  const Directory& directory = facts.directory;
  const MemberFolder& folder = directory.folder;
  const MemberFolder absolute{directory.path + "/member"};
  if (!directory.has_files && directory.has_kept_database) {
    return Refusal(Reason::ONLY_DATA_OF_ETCD_LEFT,
                   absl::StrCat("Datum's data beside ", folder.path, " is gone"),
                   {Running(facts, "To take over etcd's old data again",
                            {"mv", absolute.kept_database(), absolute.database()},
                            "the writes since the takeover"),
                    BeginningEmpty(facts)});
  }
  // The placeholder belongs here if member-mark has its number, or if there is data but no mark.
  if (folder.mark == folder.number || (directory.has_files && folder.mark.empty()))
    return std::nullopt;
  return Refusal(
      Reason::FOREIGN_MEMBER_FOLDER,
      absl::StrCat(folder.path, " comes from another data directory of Datum, and has no data. ",
                   "Only that whole directory has it"),
      {directory.has_files
           ? Running(facts, "To keep the data that is here",
                     {"rm", absl::StrCat(directory.path, "/", kMemberMark)}, kNoCost)
           : Way(),
       BeginningEmpty(facts)});
}

Decision RefusingMixedFiles(const Facts& facts) {
  const Adviser adviser(facts);
  const Words trust = {"touch", facts.directory.trust_file};
  std::vector<Way> ways = {adviser.Rejoining("If other members serve", {&adviser.self()}, nullptr)};
  if (facts.listed.size() < 2 && CountVoters(facts.roster()) < 2) ways = adviser.RestoringBackups();
  ways.push_back(Running(facts, "If you know that the files belong together", trust,
                         "wrong data if they do not"));
  return Refusal(Reason::MIXED_FILES, std::string(facts.directory.one_owner.message()), ways);
}

// The table of docs/design/takeover.md.
std::optional<Decision> DecideMemberFolder(const Facts& facts) {
  const Directory& directory = facts.directory;
  const bool has_mark = !directory.folder.mark.empty();
  switch (directory.folder.kind) {
    case MemberFolder::Kind::kNone:
      if (!has_mark) return std::nullopt;
      return Decision{.action = Action::kWipe, .why = "member/ was removed"};
    case MemberFolder::Kind::kRestored:
    case MemberFolder::Kind::kPlaceholder:
      if (!directory.has_unfinished_takeover) return DecidePlaceholder(facts);
      break;
    case MemberFolder::Kind::kOfEtcd:
      // No takeover if `datumctl snapshot restore` has already imported this member/. With
      // --takeover=off, a first start prints that command. A directory with only notes, such as a
      // consent, was not imported.
      if (!has_mark &&
          (directory.has_member() || directory.has_data || facts.flags.takeover == "off"))
        return std::nullopt;
      break;
  }
  if (facts.flags.takeover == "on")
    return Decision{.action = Action::kTakeOver, .why = "member/ has data of etcd"};
  return Refusal(
      Reason::TAKEOVER_IS_OFF,
      absl::StrCat("cannot take over etcd's data in ", facts.flags.data_dir, ": ",
                   directory.folder.kind == MemberFolder::Kind::kPlaceholder
                       ? "a takeover has begun there"
                       : "member/ has replaced Datum's data there",
                   ", and --takeover is off"),
      {WayOf("To take it over", {StepOf({facts.flags.name}, Step::START, {"--takeover=on"})},
             "Datum's earlier data there is set aside")});
}

Decision DecideStep(const Facts& facts) {
  const Directory& directory = facts.directory;
  if (directory.has_unfinished_swap)
    return {.action = Action::kFinishSwap, .why = "an earlier start was interrupted"};
  if (auto decision = DecideStandby(facts)) return *std::move(decision);
  if (directory.folder.kind == MemberFolder::Kind::kRestored) {
    const bool has_earlier = directory.has_files || !directory.folder.mark.empty();
    return {.action = has_earlier ? Action::kWipe : Action::kAdopt,
            .why = "member/ has restored data"};
  }
  if (directory.was_emptied) return {.action = Action::kWipe, .why = "its files were deleted"};
  // Before the rest, because a restore also replaces a directory on which no member can start.
  if (auto decision = DecideRestore(facts)) return *std::move(decision);
  if (directory.has_unfinished_import) {
    const Words here = {facts.flags.name};
    return Refusal(
        Reason::UNFINISHED_RESTORE,
        absl::StrCat("data directory ", facts.flags.data_dir,
                     ": `datumctl snapshot restore` into it has failed or was interrupted"),
        {WayOf("To complete it",
               {ByHand(here, "run that command again"), StepOf(here, Step::START)})});
  }
  if (auto decision = DecideMemberFolder(facts)) return *std::move(decision);
  if (!directory.one_owner.ok()) return RefusingMixedFiles(facts);
  if (directory.has_member()) return DecideMember(facts);
  if (directory.has_data)
    return {.action = Action::kRecoverPromises, .why = "the directory has data, but no identity"};
  return DecideJoining(facts);
}

}  // namespace

Decision Decide(const Facts& facts) {
  Decision decision = DecideStep(facts);
  // The advice of a waiting member names its revision. Reading that takes a while, so other starts
  // skip it.
  if (decision.action == Action::kWait && facts.directory.has_data && !facts.contents)
    return {Action::kReadContents};
  return decision;
}

Decision RefusingDamage(const Facts& facts, const std::string& damage) {
  const Adviser adviser(facts);
  std::vector<Way> ways = adviser.RestoringBackups();
  if (facts.contents && facts.contents->revision() != 0) {
    ways.insert(ways.begin(), adviser.Restoring("To go on with what can be read", "members",
                                                absl::StrCat("any writes after revision ",
                                                             facts.contents->revision())));
  }
  return Refusal(Reason::DAMAGED_ALONE, damage, ways);
}

}  // namespace server::start
