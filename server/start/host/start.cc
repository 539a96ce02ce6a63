// SPDX-License-Identifier: Apache-2.0

#include "server/start/host/start.h"

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/start/cards.h"
#include "server/start/rules.h"

namespace server::start {
namespace {

constexpr base::Duration kWaitLinePause = std::chrono::seconds(10);

}  // namespace

void LogIgnoredFlags(const Facts& facts) {
  const std::string& id = facts.flags.restore.id;
  LOG_IF(WARNING, !id.empty() && !HasPendingRestore(facts))
      << "restore already done id=" << id << " help=\"another restore needs a new --restore-id\"";
  LOG_IF(WARNING, facts.flags.force_new_cluster && facts.directory.identity.forced_new_cluster())
      << "flag ignored flag=--force-new-cluster cause=\"the last start had it too\" help=\"to "
         "force again, start once without the flag first\"";
}

std::string LogLineOf(const Decision& decision) {
  const datum::inspect::Reason reason = decision.advice.reason();
  return absl::StrCat(decision.event,
                      reason == datum::inspect::NO_REASON ? "" : " reason=" + Reason_Name(reason),
                      " cause=", base::Quoted(decision.why),
                      decision.others.empty() ? "" : " others=" + base::Quoted(decision.others),
                      decision.help.empty() ? "" : " help=" + base::Quoted(decision.help));
}

absl::Status ErrorOf(const Decision& refusal) {
  return absl::FailedPreconditionError(absl::StrCat(
      refusal.why, ". ", refusal.help, " reason=", Reason_Name(refusal.advice.reason())));
}

absl::Status WithAdvice(const Surroundings& around, Facts facts, const absl::Status& opened) {
  if (!absl::IsDataLoss(opened)) return opened;
  facts.contents = LocalHost(&around).ReadContents();
  return ErrorOf(RefusingDamage(facts, std::string(opened.message())));
}

absl::StatusOr<Started> RunStart(const Surroundings& around, const Observe& observe) {
  LocalHost host(&around);
  Starter starter(&around.config, base::EntropySeed(), &host, around.clock);
  std::string logged;
  base::TimePoint line_due;
  for (bool is_first = true;; is_first = false) {
    ASSIGN_OR_RETURN(const Decision decision, starter.Next());
    if (is_first) LogIgnoredFlags(starter.facts());
    const Action action = decision.action;
    observe(decision, starter.facts(), starter.facts().contents ? host.users() : nullptr);
    if (action == Action::kRefuse) return ErrorOf(decision);
    if (action == Action::kOpen || action == Action::kFollow)
      return Started{action == Action::kFollow, starter.facts(), host.etcd_lock()};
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

}  // namespace server::start
