// SPDX-License-Identifier: Apache-2.0
//
// sim_leases.h: leases in a simulated cluster. Each member has the production book, leader and
// lease file. Grants and expiries go through its Raft log. This class stands in for the threads and
// calls of server::LeaseKeeper, and for the clients.

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/simulated_file.h"
#include "server/leases/lease_leader.h"
#include "tests/simulation/lease_checker.h"
#include "tests/simulation/network.h"
#include "tests/simulation/sim_node.h"

namespace simulation {

class SimLeases {
 public:
  // All must outlive this object. Requires: the membership does not change.
  SimLeases(World* world, const Network* network, Checker* checker,
            const std::vector<std::unique_ptr<SimNode>>* nodes);
  ~SimLeases();

  void Start() { Turn(); }
  // No entry is proposed any more.
  void Stop();

 private:
  // What a member has in memory during one boot.
  struct Boot;
  struct Member {
    SimNode* node = nullptr;
    base::SimulatedFileSystem disk;
    // Null while the process does not run. Callbacks keep an ended boot alive, without effect.
    std::shared_ptr<Boot> boot;
  };
  struct Client {
    base::Duration ttl{};
    base::TimePoint renewal_due;
    base::TimePoint leaves_at;
  };

  void Turn();
  void FollowState(Member* member);
  void Lead(Member* member);
  void File(Member* member);
  void Ask(Member* from, const server::LeaseLeader::Question& question);
  void RunClients(Member* leader);
  bool Reaches(const SimNode& from, const SimNode& to) const;
  // The Raft leader that can reach a quorum, or null. It uses nothing of the code under test.
  Member* ServingLeader();

  World* const world_;
  const Network* const network_;
  LeaseChecker checker_;
  std::map<raft::NodeId, Member> members_;
  // By lease. An id is used once.
  std::map<int64_t, Client> clients_;
  int64_t last_lease_ = 0;
  bool stopped_ = false;
};

}  // namespace simulation
