// SPDX-License-Identifier: Apache-2.0

#include "server/start/host/start.h"

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/random.h"
#include "base/status.h"
#include "base/utf8.h"
#include "glog/logging.h"
#include "server/start/cards.h"

namespace server::start {
namespace {

constexpr base::Duration kRoundPause = std::chrono::milliseconds(100);
constexpr base::Duration kWaitLinePause = std::chrono::seconds(10);

void LogSpentFlags(const Facts& facts) {
  const std::string& id = facts.flags.restore.id;
  LOG_IF(WARNING, !id.empty() && !HasRestoreOrder(facts))
      << "restore already done id=" << id << " help=\"another restore needs a new --restore-id\"";
  LOG_IF(WARNING, facts.flags.force_new_cluster && facts.directory.identity.forced_new_cluster())
      << "flag ignored flag=--force-new-cluster cause=\"the last start had it too\" help=\"to "
         "force again, start once without the flag first\"";
}

std::string DeedOf(const Decision& decision) {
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
      return "set the data aside, and start with an empty directory";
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
                        store::HistoryText(roster.ancestry()));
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

}  // namespace

std::string LogLineOf(const Decision& decision) {
  return absl::StrCat(decision.event, " cause=", base::Quoted(decision.why),
                      decision.others.empty() ? "" : " others=" + base::Quoted(decision.others),
                      decision.help.empty() ? "" : " help=" + base::Quoted(decision.help));
}

absl::StatusOr<Started> RunStart(const Surroundings& around,
                                 const std::function<void(const Decision&)>& observe) {
  LocalHost host(&around);
  Starter starter(&around.config, base::EntropySeed(), &host, around.clock);
  std::string logged;
  base::TimePoint line_due;
  for (bool is_first = true;; is_first = false) {
    ASSIGN_OR_RETURN(const Decision decision, starter.Next());
    if (is_first) LogSpentFlags(starter.facts());
    observe(decision);
    const Action action = decision.action;
    if (action == Action::kRefuse) return absl::FailedPreconditionError(decision.why);
    if (action == Action::kOpen || action == Action::kFollow)
      return Started{action == Action::kFollow, starter.facts().directory.notes, host.etcd_lock()};
    ASSIGN_OR_RETURN(const bool is_done, starter.CarryOut(decision));
    const std::string gist = decision.why + decision.help;
    if (is_done && !decision.event.empty() &&
        (std::exchange(logged, gist) != gist || around.clock->Now() >= line_due)) {
      LOG(WARNING) << LogLineOf(decision);
      line_due = around.clock->Now() + kWaitLinePause;
    }
    if (action != Action::kWait && action != Action::kListen) continue;
    if (around.stop_asked())
      return absl::CancelledError("ended while waiting for the other members");
    base::Pause(kRoundPause);
  }
}

absl::Status DescribeStart(const Surroundings& around, std::ostream* out) {
  LocalHost host(&around);
  Starter starter(&around.config, base::EntropySeed(), &host, around.clock);
  ASSIGN_OR_RETURN(Decision decision, starter.Next());
  LogSpentFlags(starter.facts());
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
  *out << "This start would " << DeedOf(decision)
       << (listens ? ", unless a cluster calls that expects this member" : "") << ".\n";
  for (const auto& [title, text] : {std::pair("Why: ", decision.why),
                                    {"Members: ", decision.others},
                                    {"Help: ", decision.help}}) {
    if (!text.empty()) *out << title << base::Printable(text) << "\n";
  }
  return decision.action == Action::kRefuse ? absl::FailedPreconditionError(decision.why)
                                            : absl::OkStatus();
}

}  // namespace server::start
