// SPDX-License-Identifier: Apache-2.0
//
// faults.h: the faults of a run, as a list that is drawn before the run begins.
//
// The list can be printed. It can also be shrunk, because a run with only some of its faults is
// valid too.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/time.h"

namespace simulation {

enum class FaultKind {
  kKill,
  kPowerLoss,
  kPowerLossInWrite,
  kKillInWrite,  // the process is killed during a write; the power fails soon after
  kAllLosePower,
  kPause,
  kFreezeClock,
  kStallDisk,
  kIsolate,
  kMute,    // the member receives messages, but its own are lost
  kDeafen,  // the member's messages arrive, but it receives none
  kCutSome,
  kBridge,        // two halves, and one member that both halves can reach
  kMajorityRing,  // each member reaches a majority, but all majorities differ
  kFlap,
  kSlowLinks,
  kMendLinks,
  kLeadersFall,   // for a while, new leaders fail in their first milliseconds
  kPromisesFall,  // for a while, members fail while they write a term or a vote
  kSyncError,     // the next sync or write fails
  kFullDisk,
  kRotLog,       // bits of the log change while the member is down
  kRotPromises,  // one copy of term and vote is damaged while the member is down
  kRotState,     // a record of the state becomes unreadable
  kTransfer,
  kFalseHint,  // connections break, but no process has ended
  kAddMember,
  kRemoveMember,
  kWipe,
  kChangeInVain,  // a disconnected leader is asked for a membership change
  kFalsifyState,  // one put has a wrong result on one member, without an error
  kLateThenMute,  // a member receives only old messages, then its own are lost
  kRotAndFall,    // lagging members need the vote of a member with a damaged log
  kPauseAll,
  kCutAll,
};

struct Fault {
  FaultKind kind = FaultKind::kKill;
  // The time since the run began.
  base::Duration at{};
  base::Duration length{};
  // The number of the affected host. 0: the host of the leader.
  size_t host = 0;
  // The seed for all random details of the fault.
  uint64_t seed = 0;
};

std::string Describe(const Fault& fault);

// Returns faults that are sorted by time and begin before `end`. In some runs, new leaders fail
// during the whole run, or members that write a vote do.
std::vector<Fault> DrawFaults(uint64_t seed, size_t hosts, base::Duration end);

// Kills one leader after the other. Each one starts again.
std::vector<Fault> DrawLeaderKills(uint64_t seed, base::Duration end);

// Outages of the whole cluster, and leaders that fail. One fault ends before the next begins.
std::vector<Fault> DrawOutages(uint64_t seed, base::Duration end);

}  // namespace simulation
