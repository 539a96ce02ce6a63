// SPDX-License-Identifier: Apache-2.0

#include "server/start/rules.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/start/joining_rules.h"
#include "server/start/member_rules.h"
#include "server/start/restore_rules.h"

namespace server::start {
namespace {

Decision Refusal(std::string why) { return {.action = Action::kRefuse, .why = std::move(why)}; }

std::optional<Decision> DecideStandby(const Facts& facts) {
  const Directory& directory = facts.directory;
  const bool has_flag = facts.flags.IsStandby();
  switch (directory.standby) {
    case Directory::Standby::kPromoted:
      return std::nullopt;
    case Directory::Standby::kPromotes:
      return Decision{.action = Action::kFinishPromotion, .why = "this standby was promoted"};
    case Directory::Standby::kFollows:
      if (has_flag) break;
      return Refusal(absl::StrCat("data directory ", facts.flags.data_dir,
                                  " is that of a standby. Start it with --standby-of. `datumctl "
                                  "standby promote` makes it a cluster"));
    case Directory::Standby::kNever:
      if (!has_flag) return std::nullopt;
      if (!directory.has_files && directory.folder.kind == MemberFolder::Kind::kNone) break;
      return Refusal(absl::StrCat(
          "data directory ", facts.flags.data_dir,
          " is that of a member, but --standby-of needs an empty one; nothing was changed. Name "
          "another --data-dir, and keep this one: it may have writes that the archive lacks"));
  }
  return Decision{.action = Action::kFollow, .why = "the server has --standby-of"};
}

std::optional<Decision> DecidePlaceholder(const Directory& directory) {
  const MemberFolder& folder = directory.folder;
  if (!directory.has_files && directory.has_kept_database) {
    return Refusal(absl::StrCat("Datum's data beside ", folder.path,
                                " is gone. To join the cluster without data, move ",
                                "that folder away. To take over etcd's old data again: mv ",
                                folder.kept_database(), " ", folder.database()));
  }
  if (folder.mark == folder.number || (directory.has_files && folder.mark.empty()))
    return std::nullopt;
  return Refusal(absl::StrCat(
      folder.path, " comes from another data directory of Datum, and has no data. Copy that whole ",
      "directory, or restore a backup. To keep the data that is here, remove the file ",
      kMemberMark, "; to begin without data, move member/ away"));
}

// The table of docs/design/takeover.md.
std::optional<Decision> DecideMemberFolder(const Facts& facts) {
  const Directory& directory = facts.directory;
  const bool has_mark = !directory.folder.mark.empty();
  switch (directory.folder.kind) {
    case MemberFolder::Kind::kNone:
      if (!has_mark) return std::nullopt;
      return Decision{.action = Action::kWipe, .why = "member/ was removed"};
    case MemberFolder::Kind::kPlaceholder:
      if (!directory.has_unfinished_takeover) return DecidePlaceholder(directory);
      break;
    case MemberFolder::Kind::kOfEtcd:
      // `datumctl snapshot restore` has imported this member/, or a first start prints that
      // command. Notes alone, such as a consent, are no import.
      if (!has_mark &&
          (directory.has_member() || directory.has_data || facts.flags.takeover == "off"))
        return std::nullopt;
      break;
  }
  if (facts.flags.takeover == "on")
    return Decision{.action = Action::kTakeOver, .why = "member/ has data of etcd"};
  return Refusal(absl::StrCat("cannot take over etcd's data in ", facts.flags.data_dir, ": ",
                              directory.folder.kind == MemberFolder::Kind::kPlaceholder
                                  ? "a takeover has begun there"
                                  : "member/ has replaced Datum's data there",
                              ", and --takeover is off"));
}

}  // namespace

Decision Decide(const Facts& facts) {
  const Directory& directory = facts.directory;
  if (directory.has_unfinished_swap)
    return {.action = Action::kFinishSwap, .why = "an earlier start was interrupted"};
  if (auto decision = DecideStandby(facts)) return *std::move(decision);
  // Before the rest, because a restore also replaces a directory on which no member can start.
  if (auto decision = DecideRestore(facts)) return *std::move(decision);
  if (directory.has_unfinished_import) {
    return Refusal(
        absl::StrCat("data directory ", facts.flags.data_dir,
                     ": `datumctl snapshot restore` into it was interrupted. Run it again"));
  }
  if (auto decision = DecideMemberFolder(facts)) return *std::move(decision);
  if (!directory.one_owner.ok()) return Refusal(std::string(directory.one_owner.message()));
  if (directory.has_member()) return DecideMember(facts);
  if (directory.has_data)
    return {.action = Action::kRecoverPromises, .why = "the directory has data, but no identity"};
  return DecideJoining(facts);
}

}  // namespace server::start
