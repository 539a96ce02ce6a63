// SPDX-License-Identifier: Apache-2.0
//
// decision.h: the next step of a start. The rules return one, and the starter carries it out.

#pragma once

#include <map>
#include <string>

#include "raft/core/types.h"
#include "server/start/facts.h"

namespace server::start {

enum class Action {
  // These fetch a fact, and change nothing.
  kLook,
  kLookForLeader,
  kReadLog,
  kReadContents,
  kReadBackups,
  kReadArchive,
  kPlanFirstStart,
  kFindSource,
  kAskFounders,

  // These write `identity` and `notes`.
  kRecord,
  kFound,
  kJoin,

  kAskToJoin,
  kFinishSwap,
  kFinishPromotion,
  kRecoverPromises,
  kTakeOver,
  kForce,
  // The only member registers the peer URLs of its flags.
  kMove,
  // The operator has removed or replaced member/.
  kWipe,
  // The restored data in member/restored becomes the directory's data.
  kAdopt,
  // The directory gets `identity`, and the data goes to set-aside-`label`.
  kSetAside,

  // The steps of a restore. The last one uses `identity` and `label` too.
  kRehearse,
  kStage,
  kUnstage,
  kCommit,

  kListen,
  kWait,

  // These end the start.
  kOpen,
  kFollow,
  kRefuse,
};

struct Decision {
  Action action = Action::kOpen;
  // The beginning of a log line. Empty: the step needs none.
  std::string event;
  std::string why;
  // What an operator can do.
  std::string help;
  // What the other members have answered.
  std::string others;
  // kWait, kRefuse: the structured form of `why` and `help`. See advice.h.
  Advice advice;

  // See HealthSources::waits_for_restarts.
  bool waits_for_restarts = false;
  // kWait: the member keeps waiting for this long, even if the cause is no longer visible.
  base::Duration holds_for{};
  // kListen: the only voter opens its directory next, unless a cluster calls.
  bool opens_alone = false;
  // kSetAside: the cluster has removed this member.
  bool was_removed = false;

  Identity identity;
  Notes notes;
  raft::HardState hard_state;
  std::string label;
  RestorePlan plan;
  // The introductions to send, by address.
  std::map<std::string, IntroduceRequest> introductions;
};

// A kRecord of the present identity and notes, for the caller to change.
inline Decision Recording(const Facts& facts) {
  return {.action = Action::kRecord,
          .identity = facts.directory.identity,
          .notes = facts.directory.notes};
}

}  // namespace server::start
