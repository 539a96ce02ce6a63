// SPDX-License-Identifier: Apache-2.0
//
// operator.h: changes the members of the cluster. It adds them as learners, promotes and removes
// them, and replaces a wiped member by a new one with another id.
//
// It works like the server: it computes the next configuration from the membership that the leader
// has applied. The proposal fails if the configuration has changed since. In some runs the operator
// makes mistakes: it computes a change from an uncommitted configuration, asks members that no
// longer lead, or requests two changes at once.

#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "proto/membership_change.pb.h"
#include "tests/simulation/sim_node.h"
#include "tests/simulation/world.h"

namespace simulation {

// The uuid of a data directory in the membership.
std::string UuidText(uint64_t uuid);
datum::membership::Member MemberOn(size_t host, raft::NodeId id, bool is_learner);

struct OperatorSettings {
  base::Duration pause_min = std::chrono::milliseconds(50);
  base::Duration pause_max = std::chrono::milliseconds(300);
  // The chances of mistakes.
  // from_log: a change is computed from the newest configuration in the leader's log, applied or
  // not.
  // any_leader: the operator asks any member that believes that it leads.
  // twice: the next change is requested at the same time, and computed from the same configuration.
  double from_log = 0;
  double any_leader = 0;
  double twice = 0;
};

class Operator {
 public:
  Operator(const OperatorSettings& settings, World* world,
           const std::vector<std::unique_ptr<SimNode>>* nodes)
      : settings_(settings), world_(world), nodes_(nodes) {}

  void Start();
  // Starts no new task.
  void Stop() { stopped_ = true; }

  // Adds a member on this empty host. The member becomes a learner first, and then a voter.
  void Add(size_t host);
  // This one stays a learner. Clients use it like any member.
  void AddLearner(size_t host) { Push(Goal::kIn, host, NewId()); }
  void Remove(raft::NodeId id);
  // The host has lost the data of this member. Removes the member and adds a new one.
  void Replace(size_t host, raft::NodeId old_id);

  // Asks only this leader for the next change. Requires: busy().
  void AskNow(SimNode* leader);

  bool busy() const { return !tasks_.empty(); }

 private:
  enum class Goal { kIn, kVotes, kOut };
  struct Task {
    Goal goal;
    size_t host = 0;
    raft::NodeId id;
    base::TimePoint give_up_at;
  };

  void Push(Goal goal, size_t host, raft::NodeId id);
  void PlanTurn();
  void Turn();
  SimNode* Leader() const;
  void Ask(const Task& task, SimNode* leader);
  // Whether the task is done, or can never be done.
  bool Done(const Task& task, const SimNode& leader, const store::Membership& membership);
  // Proposes a change of `configuration`, which is in the entry `based_on`.
  void Propose(const Task& task, const raft::Configuration& configuration, raft::Index based_on,
               SimNode* leader);
  raft::NodeId NewId() { return raft::NodeId(++last_id_); }

  const OperatorSettings settings_;
  World* const world_;
  const std::vector<std::unique_ptr<SimNode>>* const nodes_;
  std::deque<Task> tasks_;
  bool stopped_ = false;
  uint64_t last_id_ = 100;
};

}  // namespace simulation
