// SPDX-License-Identifier: Apache-2.0

#include "server/start/host/dry_run.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/random.h"
#include "base/status.h"
#include "base/utf8.h"
#include "server/backups/plain_backup.h"
#include "server/disk/etcd_directory.h"
#include "server/disk/storage.h"
#include "server/start/host/inspection.h"
#include "server/start/host/start.h"

namespace server::start {
namespace {

namespace fs = std::filesystem;

std::string TextOfAction(const Decision& decision) {
  switch (decision.action) {
    case Action::kOpen:
      return "open the data directory";
    case Action::kFound:
      return "found a new, empty cluster";
    case Action::kAskToJoin:
    case Action::kJoin:
      return "join the running cluster, if its leader accepts this member";
    case Action::kRehearse:
      return "check the source, wait for the other members, and restore";
    case Action::kStage:
      return "restore, and set the present data aside";
    case Action::kSetAside:
      return absl::StrCat("move the data to set-aside-", decision.label, ", and join the cluster");
    case Action::kWipe:
      return "set the data aside, and start with what member/ has, or with an empty directory";
    case Action::kAdopt:
      return "open the restored data";
    case Action::kTakeOver:
      return "take over the data of etcd";
    case Action::kForce:
      return "force a cluster of this member alone";
    case Action::kMove:
      return "register the advertised peer URLs, and open the data directory";
    case Action::kFollow:
      return "follow the archive as a standby";
    case Action::kFinishSwap:
    case Action::kFinishPromotion:
    case Action::kRecoverPromises:
      return "repair the data directory, and decide again";
    case Action::kRefuse:
      return "refuse to run";
    default:
      return "wait";
  }
}

void PrintFacts(const Facts& facts, std::ostream* out) {
  const auto describe = [](uint64_t member_id, const Roster& roster) {
    if (member_id == 0) return std::string("no member");
    return absl::StrCat("member ", base::Hex(member_id), " of history ",
                        store::IncarnationText(roster.ancestry()));
  };
  *out << "Directory: " << base::Printable(facts.flags.data_dir) << ": "
       << describe(facts.directory.identity.member_id(), facts.roster()) << "\n";
  for (const auto& [name, address, answer] : facts.answers.value_or(Answers())) {
    const std::string text = !answer.ok()
                                 ? std::string(answer.status().message())
                                 : describe(answer->card().member_id(), answer->card().roster()) +
                                       (answer->card().has_leader() ? ", with a leader" : "");
    *out << "Peer: " << base::Printable(absl::StrCat(name, " at ", address, ": ", text)) << "\n";
  }
}

// Most of a segment is zeros, which take no space in the copy.
bool CopySparsely(const fs::path& from, const fs::path& to) {
  std::ifstream source(from, std::ios::binary);
  std::ofstream target(to, std::ios::binary);
  std::string block(1 << 20, '\0');
  const std::string zeros = block;
  std::streamoff size = 0;
  for (; source.read(block.data(), std::ssize(block)).gcount() > 0; size += source.gcount()) {
    if (block != zeros) target.seekp(size).write(block.data(), source.gcount());
  }
  target.close();
  std::error_code error;
  fs::resize_file(to, size, error);
  return source.eof() && target.good() && !error;
}

bool CopyTree(const fs::path& from, const fs::path& to) {
  const std::string name = from.filename();
  std::error_code error;
  if (name == "spare") return true;
  // These files are large, and no start changes them, so a link is enough.
  if (name.ends_with(".sst") || name.ends_with(".blob") || name == "snap" || name == "wal") {
    fs::create_symlink(from, to, error);
    return !error;
  }
  if (!fs::is_directory(from, error)) return CopySparsely(from, to);
  return fs::create_directory(to, error) &&
         std::ranges::all_of(
             NamesIn(from), [&](const std::string& one) { return CopyTree(from / one, to / one); });
}

bool CopyDirectory(const std::string& from, const std::string& to) {
  const std::vector<std::string> own = OwnData(from);
  return std::ranges::all_of(NamesIn(from), [&](const std::string& name) {
    const bool is_read = std::ranges::contains(own, name) || name.starts_with("format-") ||
                         name.starts_with("trust-") || name == "member" || name == kMemberMark ||
                         name == "next" || name == "standby";
    return !is_read || CopyTree(fs::path(from) / name, fs::path(to) / name);
  });
}

// True for actions that need no other member, so that a dry run can try them on a copy.
bool IsLocal(Action action) {
  return action == Action::kOpen || action == Action::kForce || action == Action::kMove ||
         action == Action::kWipe || action == Action::kAdopt || action == Action::kFinishSwap ||
         action == Action::kRecoverPromises;
}

absl::Status StartOnCopy(const Surroundings& around) {
  std::optional<Facts> facts;
  {
    LocalHost host(&around);
    Starter starter(&around.config, base::EntropySeed(), &host, around.clock);
    ASSIGN_OR_RETURN(Decision decision, starter.Next());
    while (decision.action != Action::kOpen) {
      if (decision.action == Action::kRefuse) return ErrorOf(decision);
      if (decision.action == Action::kListen) {
        base::Pause(kRoundPause);
      } else if (!IsLocal(decision.action) && decision.action != Action::kRecord) {
        return absl::OkStatus();
      }
      RETURN_IF_ERROR(starter.CarryOut(decision).status());
      ASSIGN_OR_RETURN(decision, starter.Next());
    }
    facts.emplace(starter.facts());
  }
  return WithAdvice(around, *facts, Storage::Open(around.config).status());
}

// Runs the start on a copy of the directory. If that is not possible, `remark` gets the reason.
absl::Status TryOnCopy(const Surroundings& around, std::string* remark) {
  const std::string path = AbsolutePath(around.config.data_dir);
  // Files that change during the copy would look damaged.
  if (DataDir::IsInUse(path)) {
    *remark = "a member runs in the directory";
    return absl::OkStatus();
  }
  const auto scratch = MakeScratchDirectory();
  absl::Status tried = absl::ResourceExhaustedError("");
  if (scratch.ok() && CopyDirectory(path, **scratch)) {
    Config config = around.config;
    config.data_dir = **scratch;
    tried = StartOnCopy({config, around.tls, around.clock, around.archive, around.stop_asked,
                         nullptr, /*is_copy=*/true});
  }
  if (absl::IsResourceExhausted(tried)) *remark = "no copy could be made in $TMPDIR";
  if (tried.ok() || !remark->empty()) return absl::OkStatus();
  return {tried.code(), absl::StrReplaceAll(tried.message(), {{**scratch, path}})};
}

}  // namespace

absl::Status DescribeStart(const Surroundings& around, std::ostream* out) {
  LocalHost host(&around);
  Starter starter(&around.config, base::EntropySeed(), &host, around.clock);
  ASSIGN_OR_RETURN(Decision decision, starter.Next());
  LogIgnoredFlags(starter.facts());
  bool listens = false;
  while (decision.action == Action::kRecord || decision.action == Action::kListen) {
    if (!decision.event.empty() && !decision.notes.has_rival())
      *out << "Would note: " << base::Printable(LogLineOf(decision)) << "\n";
    listens |= decision.action == Action::kListen;
    if (listens) base::Pause(kRoundPause);
    RETURN_IF_ERROR(starter.CarryOut(decision).status());
    ASSIGN_OR_RETURN(decision, starter.Next());
  }
  PrintFacts(starter.facts(), out);
  std::string unchecked;
  absl::Status outcome = decision.action == Action::kRefuse ? ErrorOf(decision) : absl::OkStatus();
  if (IsLocal(decision.action)) outcome = TryOnCopy(around, &unchecked);
  if (!outcome.ok() && decision.action != Action::kRefuse)
    decision = {.action = Action::kRefuse, .why = std::string(outcome.message())};
  *out << "This start would " << TextOfAction(decision)
       << (listens && outcome.ok() ? ", unless a cluster calls that expects this member" : "")
       << ".\n";
  for (const auto& [title, text] : {std::pair("Why: ", decision.why),
                                    {"Members: ", decision.others},
                                    {"Help: ", decision.help},
                                    {"The data was not checked for damage: ", unchecked}}) {
    if (!text.empty()) *out << title << base::Printable(text) << "\n";
  }
  return outcome;
}

}  // namespace server::start
