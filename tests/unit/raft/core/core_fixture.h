// SPDX-License-Identifier: Apache-2.0
//
// core_fixture.h: steps one core, and checks its invariants.

#pragma once

#include "gtest/gtest.h"
#include "raft/core/core.h"
#include "raft/core/invariants.h"

namespace raft::single {

inline constexpr NodeId kSelf(1);
inline constexpr NodeId kPeer(2);
inline constexpr NodeId kOther(3);

inline EntryRef MakeEntry(uint64_t term, uint64_t index) {
  auto entry = std::make_shared<Entry>();
  entry->term = Term(term);
  entry->index = Index(index);
  return entry;
}

inline bool DoesNothing(const Effects& effects) {
  return effects.send_now.empty() && effects.send_after_persist.empty() &&
         effects.write == WriteNumber{} && effects.apply.empty() && effects.reads.empty() &&
         effects.refused.empty() && effects.fetches.empty();
}

class CoreTest : public testing::Test {
 protected:
  Core MakeCore(std::vector<NodeId> voters, CoreStart start = {}) {
    CoreOptions options = options_;
    options.boot = Boot(1);
    options.self = kSelf;
    options.configuration = Configuration(std::move(voters));
    options.random_seed = 7;
    return Core(options, std::move(start), now_);
  }

  // Does one step, and checks all invariants before and after it.
  Effects Step(Core* core, Event event) {
    const CoreView before = CoreView::Of(*core);
    Effects effects;
    core->Step(now_, std::move(event), &effects);
    CheckInvariants(*core);
    CheckStep(before, CoreView::Of(*core), effects);
    return effects;
  }

  Effects PastLeaderDue(Core* core) {
    now_ = core->next_due();
    return Step(core, Tick{});
  }

  static Envelope From(NodeId from, uint64_t term, Message message) {
    return {from, kSelf, Term(term), Boot(1), std::move(message)};
  }

  CoreOptions options_;
  base::TimePoint now_ = base::TimePoint(std::chrono::seconds(100));
};

}  // namespace raft::single
