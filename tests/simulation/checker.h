// SPDX-License-Identifier: Apache-2.0
//
// checker.h: checks the guarantees of Raft for the whole cluster, after every event.
//
// The simulator reports everything that members do. The first violation is recorded and ends the
// run. An entry counts as durable when the disk has it, not when the member acknowledges it. These
// are the invariants, and where they are checked:
//   1  at most one leader in a term: OnStep, CheckLeader
//   2  logs agree on all committed entries: OnStep, CheckCommitted (term and bytes)
//   3  each leader has all committed entries: CheckLeader, at the first step of a leader
//   4  members apply the same entries (OnApply) and get the same state (OnState)
//   5  a committed entry is on the disks of a quorum: CheckCommitted
//   6  a committed entry stays committed, and a leader counts copies only for entries of its own
//      term (paper 5.4.2): CheckCommitted
//   7  terms and votes (OnSend, OnStart), commit index (raft::CheckStep), applied index (OnState)
//      and revisions (history_checker.h) never go back
//   8  base <= applied <= commit <= last: raft::CheckInvariants, in OnStep
//   9  one configuration change at a time (CheckConfigurations); each member uses the newest
//      configuration that it knows to be committed (CheckConfigurationInForce)
//  10  only committed and applied writes are acknowledged: OnAcknowledged
//  11  a linearizable read has all writes that were acknowledged before: OnRead, history_checker.h
//  12  (leases) and 14 (memory) are not checked here
//  13  watches: sim_watchers.h
//  15  a message leaves after the disk write that it depends on (OnSend), and an entry is applied
//      after this member's disk has it (OnApply)
// Also, no write is appended after the deadline of its client (OnPublished).

#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "raft/core/core.h"

namespace simulation {

// The data that is durable on a member's disk.
struct DurableLog {
  // The log begins after this position. Everything before it is in the flushed state.
  raft::LogPosition base;
  std::vector<raft::Term> terms;  // [i] is the term at base.index + 1 + i
  // Term and vote in meta/.
  raft::HardState hard_state;

  raft::Index last_index() const { return base.index + terms.size(); }
  bool Holds(raft::LogPosition position) const {
    if (position.index <= base.index) return true;
    if (position.index > last_index()) return false;
    return terms[position.index - base.index - 1] == position.term;
  }
  // The log now begins after `new_base`.
  void ReleaseTo(raft::LogPosition new_base) {
    if (new_base.index <= base.index) return;
    const size_t gone = std::min<size_t>(terms.size(), new_base.index - base.index);
    terms.erase(terms.begin(), terms.begin() + static_cast<ptrdiff_t>(gone));
    base = new_base;
  }
  // Removes all entries after `index`.
  void CutBehind(raft::Index index) {
    if (index < last_index()) terms.resize(index < base.index ? 0 : index - base.index);
  }
};
using Disks = std::map<raft::NodeId, const DurableLog*>;

class Checker {
 public:
  // A fault has destroyed data that the member's disk held in this boot. A leader that does not
  // know of a later boot may still count that data. FaultInjector::MayDamage makes sure that a
  // quorum remains.
  void OnLost(raft::NodeId node, raft::Boot boot, const DurableLog& disk) {
    lost_[node] = {boot, disk};
  }

  // The member starts with this hard state.
  void OnStart(raft::NodeId node, const raft::HardState& hard_state);

  // Must be called after every step of a member.
  void OnStep(const raft::Core& core, const Disks& disks);

  // Must be called before a message leaves its member. `disk` is that member's disk.
  void OnSend(const raft::Envelope& envelope, const DurableLog& disk);

  // Must be called before a message leaves its member, whose state is `core`. Checks that a leader
  // answers a read only if a quorum was in its term after the read had begun.
  void OnMessage(const raft::Envelope& envelope, const raft::Core& core);

  // A member has applied an entry. `operation` is the client operation in it, or 0 for an entry of
  // Raft itself. `disk` is that member's disk.
  void OnApply(raft::NodeId node, const raft::Entry& entry, uint64_t operation,
               const DurableLog& disk);
  // The state of a member has reached `index`. `hash` covers all its replicated data.
  void OnState(raft::NodeId node, raft::Index index, uint64_t hash);

  // A client waits for its operation until `deadline`, which is `patience` from now.
  void OnAsked(uint64_t operation, base::TimePoint deadline, base::Duration patience) {
    deadline_of_[operation] = deadline + ClockError(patience);
  }
  // A leader appends the operation.
  void OnPublished(uint64_t operation, base::TimePoint now);
  // How much faster one clock may run than another, as a fraction.
  void set_clock_drift(double drift) { clock_drift_ = drift; }
  // A clock was stopped. From then on, deadlines are not checked.
  void OnClockStopped() { clock_stopped_ = true; }

  // A client was told that its operation is applied, or that it was dropped.
  void OnAcknowledged(uint64_t operation);
  void OnDropped(uint64_t operation);

  // A read that begins now must not be answered at a lower index.
  raft::Index read_floor() const { return acknowledged_; }
  void OnRead(raft::Index floor, raft::Index read_at);

  // Runs the checks that need the end of the run.
  void Finish();

  // Empty while all checks have passed.
  const std::string& violation() const { return violation_; }
  void Fail(const std::string& what);

  uint64_t committed() const { return history_.size(); }
  size_t terms_led() const { return leader_of_.size(); }
  size_t acknowledged_operations() const { return acknowledged_operations_.size(); }
  size_t reads() const { return reads_; }

 private:
  struct Committed {
    raft::Term term;
    // The term of the leader that committed it. It may be later than the term of the entry.
    raft::Term committed_in;
    // Empty until a member commits the entry while it has it in memory.
    std::optional<uint32_t> checksum;
  };
  void CheckLeader(const raft::Core& core);
  void CheckMatches(const raft::Core& core);
  void CheckConfigurations(const raft::Core& core);
  void CheckConfigurationInForce(const raft::Core& core);
  void CheckCommitted(const raft::Core& core, const Disks& disks);
  void NoteCommand(const raft::Entry& entry);
  void NoteCommitted(const raft::Core& core, raft::Index index, raft::Term term);
  bool Held(const raft::Core& core, const Disks& disks, raft::NodeId node,
            raft::LogPosition position) const;
  void CheckSame(const raft::Core& core, raft::Index index, raft::Term term);

  base::Duration ClockError(base::Duration patience) const;

  std::string violation_;
  // The latest time at which a leader may append the operation.
  std::map<uint64_t, base::TimePoint> deadline_of_;
  double clock_drift_ = 0;
  bool clock_stopped_ = false;

  // The leader of each term.
  std::map<raft::Term, raft::NodeId> leader_of_;
  // The votes of each member, over all its boots.
  std::map<std::pair<raft::NodeId, raft::Term>, raft::NodeId> vote_of_;
  // The highest term that each member has sent.
  std::map<raft::NodeId, raft::Term> term_of_;

  // The number of all messages so far, and of the last message from a member to another in a term.
  uint64_t messages_ = 0;
  std::map<std::tuple<raft::NodeId, raft::NodeId, raft::Term>, uint64_t> last_message_;
  // The number of the message in which a member asked for a read index.
  std::map<std::pair<raft::NodeId, raft::ReadId>, uint64_t> read_asked_in_;

  // All entries that were ever committed. history_[i] has index i + 1.
  std::vector<Committed> history_;
  // The configurations among them.
  std::map<raft::Index, raft::Configuration> configuration_at_;
  // The term of the entry that was applied at each index, on any member, and its operation.
  std::map<raft::Index, std::pair<raft::Term, uint64_t>> applied_;
  std::map<raft::Index, std::pair<uint64_t, raft::NodeId>> state_at_;
  std::map<uint64_t, raft::Index> operation_at_;
  struct Lost {
    raft::Boot boot;
    DurableLog disk;
  };
  std::map<raft::NodeId, Lost> lost_;
  // The leader knows that the peer's log matches its own up to `index`. The index never falls
  // within a term and a boot of the peer.
  struct Match {
    raft::Term term;
    raft::Boot boot;
    raft::Index index;
  };
  std::map<std::pair<raft::NodeId, raft::NodeId>, Match> match_of_;
  // The newest configuration entry of each leader, by term.
  std::map<std::pair<raft::NodeId, raft::Term>, std::pair<raft::Index, raft::Configuration>>
      configuration_of_;
  // The last commit index that was checked, for each member.
  std::map<raft::NodeId, raft::Index> checked_commit_;

  std::set<uint64_t> acknowledged_operations_;
  std::set<uint64_t> dropped_operations_;
  raft::Index acknowledged_;
  size_t reads_ = 0;
};

}  // namespace simulation
