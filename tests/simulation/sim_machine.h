// SPDX-License-Identifier: Apache-2.0
//
// sim_machine.h: the production state machine in the simulator. Its results are checked. It is
// flushed and compacted at random times.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "raft/node/ports.h"
#include "store/kv_machine.h"
#include "tests/simulation/checker.h"
#include "tests/simulation/sim_watchers.h"

namespace simulation {

// The number of the client operation in this entry. 0 if there is none.
uint64_t OperationOf(const raft::Entry& entry);

// Makes the state of one member wrong, without an error. Digests must detect the difference.
struct Stray {
  // The next put will have another result.
  bool wanted = false;
  // The first entry that had another result. 0 if the state does not differ.
  raft::Index since;
};

class SimMachine final : public raft::StateMachine {
 public:
  // `random` only affects the timing of background work.
  SimMachine(raft::NodeId node, std::unique_ptr<store::KvMachine> machine, base::Random* random,
             Checker* checker, const DurableLog* disk, Stray* stray, SimWatchers* watchers)
      : node_(node),
        machine_(std::move(machine)),
        random_(random),
        checker_(checker),
        disk_(disk),
        stray_(stray),
        station_(watchers, machine_.get()) {}

  void Apply(std::span<const raft::ApplyItem> items,
             std::vector<raft::ApplyResult>* results) override;
  raft::LogPosition applied() const override { return machine_->applied(); }
  raft::StateDigest digest() const override { return machine_->digest(); }
  raft::StateDigest idle_digest() const override { return machine_->idle_digest(); }
  bool lost() const override { return machine_->lost(); }
  void DeclareLost(const absl::Status& why) const override { machine_->DeclareLost(why); }
  absl::StatusOr<raft::InstalledState> Install(uint64_t staged) override;

  // Does some work of the background thread. If it has flushed the state, returns the index of the
  // flushed state.
  std::optional<raft::Index> DoBackgroundWork(base::TimePoint now);
  // Called with the membership after a change was applied and after a snapshot was installed.
  void set_on_configuration(std::function<void(const store::Membership&)> on_configuration) {
    on_configuration_ = std::move(on_configuration);
  }
  void set_read(SimWatchers::ReadIndex read) { station_.set_read(std::move(read)); }
  // See raft::LogBarrier.
  bool MayFlush() const { return disk_->Holds(applied()); }
  void set_flush_chance(double chance) { flush_chance_ = chance; }

  // The members and removed ids, as applied.
  struct Identities {
    std::map<uint64_t, uint64_t> uuid_of;
    std::set<uint64_t> removed;
  };
  const Identities& identities();

  // The state is wrong, so clients must not watch it any more.
  void DistrustForWatchers() { station_.Distrust(); }

  store::KvMachine* kv() { return machine_.get(); }

 private:
  // If the state is to become wrong, replaces a put by another one.
  std::vector<raft::ApplyItem> Turned(std::span<const raft::ApplyItem> items);
  void TellState();
  void OnConfiguration();

  const raft::NodeId node_;
  const std::unique_ptr<store::KvMachine> machine_;
  base::Random* const random_;
  Checker* const checker_;
  const DurableLog* const disk_;
  Stray* const stray_;
  SimWatchers::Station station_;
  std::function<void(const store::Membership&)> on_configuration_;
  double flush_chance_ = 0.02;
  Identities identities_;
  bool identities_known_ = false;
};

}  // namespace simulation
