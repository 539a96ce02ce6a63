// SPDX-License-Identifier: Apache-2.0
//
// sim_node_start.cc: the start of a member from its simulated disk. The decisions are those of the
// product (store/log/member_start.h).

#include <utility>

#include "base/status.h"
#include "glog/logging.h"
#include "raft/node/replay.h"
#include "store/log/file_meta.h"
#include "store/log/twin_meta.h"
#include "tests/simulation/sim_node.h"

namespace simulation {

void SimNode::LoadPromises(Running* running) {
  const auto place = [this](const char* directory) {
    return store::TwinMeta::Place{
        directory, [=, this] { return store::FileMeta::Open(&files_, directory, "records"); },
        [=, this] { return files_.Remove(std::string(directory) + "/records"); }};
  };
  auto meta = store::TwinMeta::Open(place(kPromisesDirectories[0]), place(kPromisesDirectories[1]));
  if (!meta.ok()) {
    if (!absl::IsDataLoss(meta.status())) throw ProcessEnded{meta.status().ToString()};
    around_.checker->Fail(name() + ": " + meta.status().ToString());
    throw ProcessEnded{"it cannot read its promises"};
  }
  rotted_promises_.reset();
  auto promises = store::Promises::Load(*std::move(meta));
  CHECK(promises.ok()) << promises.status();
  running->promises = *std::move(promises);
  if (running->promises->boots() == 0 && promised_.current_term != raft::Term{}) {
    running->promises->SaveHardState(promised_);
  }
  durable_.hard_state = running->promises->hard_state();
}

store::KvMachineOptions SimNode::MachineOptions() const {
  store::KvMachineOptions options;
  options.cluster_id = 1;
  options.member_id = id_.value();
  options.index = settings_.index;
  options.apart_bytes_min = 50;
  options.digest_interval = settings_.digest_interval;
  return options;
}

std::unique_ptr<store::KvMachine> SimNode::OpenState(uint64_t number, std::string* damage) {
  // Deletes all other states. They were replaced by a snapshot, or were never installed.
  std::erase_if(states_, [number](const auto& state) { return state.first != number; });
  staged_.clear();
  std::shared_ptr<store::MemoryDisk>& disk = states_[number];
  if (!disk) disk = std::make_shared<store::MemoryDisk>();
  auto machine =
      store::KvMachine::Open(std::make_unique<store::MemoryEngine>(disk), MachineOptions());
  if (machine.ok()) return *std::move(machine);
  *damage = std::string(machine.status().message());
  Tell("has lost its state: " + *damage);
  if (!damaged_) around_.checker->Fail("a state is lost without damage");
  return store::KvMachine::OpenLost(MachineOptions());
}

raft::NodeStart SimNode::StartMember(Running* running) {
  const uint64_t state_number = running->promises->state_number();
  store::MemberStartOptions options;
  options.self = id_;
  if (founder_) options.founders = settings_.founders;
  options.log.directory = kLogDirectory;
  options.log.segment_bytes = settings_.segment_bytes;
  options.log.first_segment_bytes = settings_.segment_bytes / 2;
  options.log.log_reserve_bytes = settings_.log_reserve_bytes;
  options.log.random_seed = world_->random()->Next();
  options.log.on_refusal = [](const absl::Status& status) {
    throw ProcessEnded{"the disk refuses: " + std::string(status.message())};
  };
  options.machine = MachineOptions();
  options.renew_state = [&]() -> std::unique_ptr<store::Engine> {
    Tell("builds its state again from its log");
    // Only the log may still be damaged.
    damaged_ = log_rotted_;
    states_[state_number] = std::make_shared<store::MemoryDisk>();
    return std::make_unique<store::MemoryEngine>(states_[state_number]);
  };
  auto machine = OpenState(state_number, &options.state_damage);
  auto started = store::StartMember(&files_, running->promises.get(), std::move(machine), options);
  if (!started.ok()) throw ProcessEnded{started.status().ToString()};
  running->log = std::move(started->log);
  if (world_->random()->Chance(0.5)) running->log->PrepareSegment().IgnoreError();
  const DurableLog before = durable_;
  durable_.hard_state = running->promises->hard_state();
  NoteDurableLog(started->node);
  CheckDurableLogStays(before, started->node.applied);
  if (started->node.state_lost && !damaged_) {
    around_.checker->Fail("a state is lost without damage");
  }
  WatchState(running, std::move(started->machine));
  started->node.shown = mark_.position;
  raft::ReplayShown(running->machine.get(), &started->node);
  return std::move(started->node);
}

void SimNode::WatchState(Running* running, std::unique_ptr<store::KvMachine> machine) {
  machine->set_take_staged([this](uint64_t staged) { return TakeStaged(staged); });
  machine->set_keep_staged([this](raft::LogPosition position) {
    running_->promises->SaveTakenState(running_->promises->state_number() + 1, position);
  });
  machine->set_on_installed([this] { states_.erase(running_->promises->state_number() - 1); });
  machine->set_on_damage([this](const absl::Status& damage) {
    Tell("loses its state: " + std::string(damage.message()));
    if (running_) Report(raft::StateLost{});
  });
  running->machine =
      std::make_unique<SimMachine>(id_, std::move(machine), world_->random(), around_.checker,
                                   &durable_, &stray_, around_.watchers);
  running->machine->set_on_configuration([running](const store::Membership& membership) {
    running->promises->SaveConfiguration(membership.index, membership.configuration);
  });
  // The flushed state is older than the wrong put. Applying the log again gives the correct state.
  if (stray_.wanted || stray_.since > running->machine->applied().index) {
    stray_ = Stray();
    damaged_ = false;
  }
  if (stray_.since != raft::Index{}) running->machine->DistrustForWatchers();
  running->machine->set_flush_chance(settings_.flush_chance);
  running->machine->set_read([this](std::function<void(bool)> done) {
    Read(2 * settings_.election_timeout, [done = std::move(done)](raft::ReadOutcome outcome) {
      done(outcome == raft::ReadOutcome::kReady);
    });
  });
}

absl::StatusOr<std::unique_ptr<store::Engine>> SimNode::TakeStaged(uint64_t staged) {
  const auto found = staged_.find(staged);
  if (found == staged_.end()) return absl::NotFoundError("nothing is staged under that name");
  const std::string bytes = std::move(found->second);
  staged_.erase(found);
  ASSIGN_OR_RETURN(std::shared_ptr<store::MemoryDisk> disk, store::MemoryDisk::Import(bytes));
  const uint64_t number = running_->promises->state_number() + 1;
  states_[number] = disk;
  Tell("installs the received state");
  return std::make_unique<store::MemoryEngine>(disk);
}

void SimNode::CheckDurableLogStays(const DurableLog& before, raft::LogPosition applied) {
  // When the log does not reach the state of an installed snapshot, it is replaced by an empty one.
  if (damaged_ || !before.Holds(applied)) return;
  for (raft::Index index = before.base.index + 1; index <= before.last_index(); ++index) {
    const raft::Term term = before.terms[index - before.base.index - 1];
    if (durable_.Holds({term, index})) continue;
    // A write was overwriting this entry when the process ended.
    if (index <= durable_.last_index()) return;
    return around_.checker->Fail("durable entries stay: " + name() + " had entries up to " +
                                 std::to_string(before.last_index().value()) + ", now up to " +
                                 std::to_string(durable_.last_index().value()));
  }
}

// The log is durable when it is open (store/log/raft_log.h).
void SimNode::NoteDurableLog(const raft::NodeStart& start) {
  durable_.base = start.log_base;
  durable_.terms.assign(start.last_index - start.log_base.index, raft::Term{});
  for (size_t run = 0; run < start.term_runs.size(); ++run) {
    const raft::Index end =
        run + 1 < start.term_runs.size() ? start.term_runs[run + 1].index : start.last_index + 1;
    for (raft::Index i = start.term_runs[run].index; i < end; ++i) {
      durable_.terms[i - start.log_base.index - 1] = start.term_runs[run].term;
    }
  }
}

}  // namespace simulation
