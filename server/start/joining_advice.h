// SPDX-License-Identifier: Apache-2.0
//
// joining_advice.h: the messages of a member without data that can neither found nor join a
// cluster. These are pure functions.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/start/decision.h"
#include "server/start/facts.h"

namespace server::start {

// What joining_rules.cc has concluded.
struct JoiningView {
  struct Answer {
    const ListedMembers::Answered* answered = nullptr;
    // The answer comes from a cluster with another token.
    bool is_stranger = false;
  };

  bool must_join = false;
  bool needs_all = false;
  // The cluster id that follows from the flags.
  uint64_t cluster_id = 0;
  // The traces of earlier data. Empty if there are none.
  std::string found;
  std::vector<Answer> answers;
};

Decision WaitingToJoin(const Facts& facts, const JoiningView& view);
Decision RefusingToJoinNobody(const Facts& facts);

}  // namespace server::start
