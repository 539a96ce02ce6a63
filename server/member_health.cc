// SPDX-License-Identifier: Apache-2.0

#include "server/member_health.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "server/config/flags.h"
#include "server/replica/errors.h"

namespace server {
namespace {

bool HasAlarm(const State& state, etcdserverpb::AlarmType wanted) {
  const std::vector<etcdserverpb::AlarmMember> alarms = state.alarms();
  return std::any_of(alarms.begin(), alarms.end(),
                     [wanted](const auto& alarm) { return alarm.alarm() == wanted; });
}

absl::Status CheckHasState(const Replica& replica) {
  const raft::NodeStatus status = replica.status();
  if (status.steps_back) return ErrorStatus(WireError::kDiskFull);
  return status.state_lost ? ErrorStatus(WireError::kStateLost) : absl::OkStatus();
}

// Raft confirms a read also in these cases. A standby is ready for what it serves.
absl::Status CheckTakesReads(const Replica& replica) {
  if (replica.mode() == ReplicaMode::kFenced) return ErrorOfMode(ReplicaMode::kFenced);
  return CheckHasState(replica);
}

raft::ReadDone Ending(HealthSources::ReadDone done) {
  return [done = std::move(done)](raft::ReadOutcome outcome) {
    done(outcome == raft::ReadOutcome::kReady ? absl::OkStatus() : FromRead(outcome));
  };
}

}  // namespace

HealthSources HealthOf(Replica* replica, const State* state, const base::Clock* clock,
                       const StartTasks* start_tasks, bool learner_serves) {
  HealthSources sources;
  sources.no_space_alarm = [state] { return HasAlarm(*state, etcdserverpb::NOSPACE); };
  sources.corrupt_alarm = [state] { return HasAlarm(*state, etcdserverpb::CORRUPT); };
  sources.has_leader = [replica] { return replica->status().leader != raft::kNobody; };
  sources.is_learner = [=] { return !learner_serves && replica->status().is_learner; };
  sources.voting = [=] {
    RETURN_IF_ERROR(CheckVoting(replica->status(), state->membership()));
    return start_tasks->Check();
  };
  sources.serializable_read = [replica](base::Duration, HealthSources::ReadDone done) {
    replica->LocalRead(Ending(std::move(done)));
  };
  sources.linearizable_read = [replica, clock](base::Duration timeout,
                                               HealthSources::ReadDone done) {
    if (const absl::Status takes = CheckTakesReads(*replica); !takes.ok()) return done(takes);
    replica->ReadIndex(clock->Now() + timeout, Ending(std::move(done)));
  };
  sources.has_state = [replica] { return CheckHasState(*replica); };
  sources.versions = VersionsOfMember;
  return sources;
}

bool IsServing(const Gate& gate, const State& state, const StartTasks& start_tasks) {
  return CheckTakesReads(gate.replica()).ok() && gate.CheckMember().ok() && !gate.LeaderIsGone() &&
         !HasAlarm(state, etcdserverpb::CORRUPT) && start_tasks.Check().ok();
}

Versions VersionsOfMember() {
  const std::string cluster = absl::StrCat(kClusterVersion, ".0");
  return {kApiVersion, cluster, cluster};
}

}  // namespace server
