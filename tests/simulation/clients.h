// SPDX-License-Identifier: Apache-2.0
//
// clients.h: clients that put, get, delete, compare and compact on random members, and record the
// answers.

#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "proto/etcd/raft_internal.pb.h"
#include "tests/simulation/checker.h"
#include "tests/simulation/history.h"
#include "tests/simulation/sim_node.h"
#include "tests/simulation/world.h"

namespace simulation {

struct ClientSettings {
  size_t clients = 4;
  size_t keys = 5;
  // The longest pause between an answer and the next request.
  base::Duration pause_max = std::chrono::milliseconds(400);
  // One value in `large_one_in` is large.
  uint64_t large_one_in = 400;
  size_t large_bytes_max = 200 << 10;
  // Half of the writes get deadlines of less than half a second.
  bool hasty = false;
};

class Clients {
 public:
  Clients(const ClientSettings& settings, World* world, Checker* checker,
          const std::vector<std::unique_ptr<SimNode>>* nodes)
      : settings_(settings),
        pause_max_(settings.pause_max),
        world_(world),
        checker_(checker),
        nodes_(nodes) {}

  void Start();
  // Reduces the load to what the slowest pipeline of a healed cluster can carry: one entry per
  // message, and one message in flight.
  void CalmDown() {
    // On a long link, no probe could meet a hasty deadline.
    settings_.hasty = false;
    pause_max_ =
        std::max<base::Duration>(pause_max_, std::chrono::milliseconds(100 * settings_.clients));
  }
  // No new operation begins.
  void Stop() { stopped_ = true; }

  // Sends a put and a linearizable read to the node. `done` is called if both succeed.
  void Probe(SimNode* node, std::function<void()> done);

  // A random host that has a member.
  SimNode* RandomNode();

  const History& history() const { return history_; }

 private:
  using Done = std::function<void(Operation*)>;

  void PlanNext(size_t client);
  void Ask(size_t client);
  Operation NewOperation(size_t client);
  void Write(SimNode* node, Operation operation, Done done);
  void Read(SimNode* node, Operation operation, Done done);
  // Reads the present state of the member.
  void ReadState(SimNode* node, Operation* operation);
  void Compact(SimNode* node, Operation operation, Done done);
  void Publish(SimNode* node, size_t place, const etcdserverpb::InternalRaftRequest& request,
               Done done);
  void Send(SimNode* node, size_t place, const std::string& command, base::TimePoint deadline,
            const Done& done);
  void OnOutcome(SimNode* node, size_t place, const raft::PublishOutcome& outcome);
  // Ends the operation at `place`, once.
  void End(size_t place, const Done& done);
  size_t Begin(Operation operation);
  std::string NewValue();

  ClientSettings settings_;
  base::Duration pause_max_;
  World* const world_;
  Checker* const checker_;
  const std::vector<std::unique_ptr<SimNode>>* const nodes_;
  bool stopped_ = false;
  History history_;
  std::vector<bool> ended_;
  uint64_t values_ = 0;
  int64_t revision_seen_ = 1;
  // The values that a comparison may expect.
  std::map<std::string, std::string> value_seen_;
};

}  // namespace simulation
