// SPDX-License-Identifier: Apache-2.0
//
// sim_node.h: one simulated host and its member. The member consists of the production driver, log
// writer, applier, codec, Raft log, promises and state machine. Its time is virtual. Its disk is
// simulated, and it has its own clock.

#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/simulated_file.h"
#include "raft/node/driver.h"
#include "store/engine/memory_engine.h"
#include "store/log/member_start.h"
#include "store/log/promises.h"
#include "store/log/raft_log.h"
#include "tests/simulation/checker.h"
#include "tests/simulation/network.h"
#include "tests/simulation/node_clock.h"
#include "tests/simulation/sim_machine.h"
#include "tests/simulation/snapshot_road.h"
#include "tests/simulation/timeline.h"
#include "tests/simulation/world.h"

namespace simulation {

// Thrown when the process of a member ends itself.
struct ProcessEnded {
  std::string why;
};

class SimNode {
 public:
  struct Settings {
    // The first members of the cluster, and the command in entry 1. Members that join later learn
    // both from the log.
    std::vector<raft::NodeId> founders;
    std::string bootstrap_command;
    base::Duration heartbeat_interval = std::chrono::milliseconds(100);
    base::Duration election_timeout = std::chrono::milliseconds(1000);
    double drift = 0;
    bool avoids_leadership = false;
    uint64_t segment_bytes = 32 << 10;
    size_t log_cache_bytes_max = 64 << 10;
    size_t applying_bytes_max = 64 << 20;
    size_t append_bytes_max = 1 << 20;
    size_t in_flight_messages_max = 512;
    store::LateIndexOptions index;
    uint64_t digest_interval = raft::kDigestInterval;
    // The log keeps this many bytes for members that lag behind.
    uint64_t log_reserve_bytes = 256 << 20;
    // The chance that the state is flushed after an applied batch.
    double flush_chance = 0.02;
    // The duration of a sync.
    base::Duration sync_min = std::chrono::microseconds(100);
    base::Duration sync_max = std::chrono::milliseconds(3);
    // If not 0, each sync takes about this long until Heal.
    base::Duration slow_sync{};
    // The chance that a disk write takes long, up to 2.5 s.
    double stall_chance = 0.0005;
    // The chance that a thread has to wait for the CPU.
    double slow_turns = 0;
  };
  // The parts of the simulation that a node uses.
  struct Surroundings {
    World* world;
    Checker* checker;
    SimWatchers* watchers;
    Timeline* timeline;
    SnapshotRoad* road;
    // Passes a message to the network.
    std::function<void(SimNode* from, raft::NodeId to, Packet packet)> send;
    // A member tells another one that it was removed from the cluster.
    std::function<void(SimNode* by, raft::NodeId removed)> tell_removed;
    std::function<void(SimNode*)> on_killed;
    // The disks of all members.
    std::function<Disks()> disks;
    std::function<void(SimNode*)> on_new_leader;
    std::function<void(SimNode*)> on_promise;
  };

  // Creates a host without a member.
  SimNode(size_t host, const Settings& settings, Surroundings surroundings);
  ~SimNode();

  // Starts a first member of the cluster with this id and an empty data directory.
  void Found(raft::NodeId id);
  // Starts a member with this id and an empty data directory. It joins the cluster of `leader`.
  void Join(raft::NodeId id, const raft::Core& leader);
  // Removes the member and its data directory.
  void Wipe();
  void Start();
  // Like kill -9: everything that was written stays, synced or not.
  void Kill();
  // Cuts the power, now or during the next write. Data that was not synced may be lost.
  void LosePower(bool during_next_write);
  // Kills the process during the next write, and starts it again at once. The new process still
  // sees data that was not synced. The power fails after `power_lasts`.
  void KillInWrite(base::Duration power_lasts);
  // Stops the process until Resume. Messages wait.
  void Pause() { paused_ = true; }
  void Resume();
  // Stops the member's clock until ThawClock.
  void FreezeClock();
  void ThawClock();
  // No write or sync ends before `until`.
  void StallDisk(base::TimePoint until) { stalled_until_ = until; }
  // Makes the next operation of this kind fail.
  void RefuseOne(base::DiskOperation refused);
  // Only `bytes_left` more bytes can be written, until EmptyDisk.
  void FillDisk(uint64_t bytes_left);
  void EmptyDisk();
  // What the server's look at the free space finds, until EmptyDisk.
  void ReportRoom(raft::DiskRoom room);
  // Flips bits in the log. Requires: the process does not run.
  void RotLog(base::Random* random);
  void RotPromises(base::Random* random);
  // Makes a record of the state unreadable.
  void RotState(base::Random* random);
  // Makes the state wrong at the next put, without an error.
  void FalsifyState();
  bool astray() const { return stray_.since != raft::Index{}; }
  // True if the member may have lost data that it had acknowledged, or if its state may be wrong.
  bool damaged() const { return damaged_; }
  // Ends all faults of this host.
  void Heal();

  bool running() const { return running_ != nullptr; }
  bool paused() const { return paused_; }
  // True if the host has a member, running or not.
  bool inhabited() const { return id_ != raft::kNobody; }
  size_t host() const { return host_; }
  uint64_t generation() const { return generation_; }
  static uint64_t UuidOf(size_t host, raft::NodeId id) { return host * 1'000'000 + id.value(); }
  raft::NodeId id() const { return id_; }
  uint64_t uuid() const { return uuid_; }
  std::string name() const { return "n" + std::to_string(id_.value()); }
  const DurableLog& disk() const { return durable_; }
  const raft::Core* core() const { return running_ ? &running_->driver->core() : nullptr; }
  // Null while the process does not run.
  store::KvMachine* kv() const { return running_ ? running_->machine->kv() : nullptr; }

  void Receive(const Packet& packet, bool flipped);
  // Reports an event to the driver.
  void Report(raft::Event report);
  void ChangeConfiguration(std::string command, raft::Index based_on, base::Duration patience,
                           raft::PublishDone done);
  // Exports the flushed state. Returns false if there is none.
  bool ExportState(raft::LogPosition* position, std::string* bytes);
  // Stores a received state beside the present one.
  void Stage(raft::LogPosition position, std::string bytes);
  void Publish(std::string command, base::Duration patience, raft::PublishDone done);
  void Read(base::Duration patience, raft::ReadDone done);

 private:
  static constexpr char kLogDirectory[] = "log";
  static constexpr const char* kPromisesDirectories[] = {"meta", "meta-copy"};
  class ObservedLog;
  class ObservedPromises;
  class NetworkPort;
  class HeldPort;
  class SnapshotPort;
  struct Mark final : raft::ShownMark {
    void Raise(raft::LogPosition to) override { position = std::max(position, to); }
    raft::LogPosition position;
    // What a power loss leaves.
    raft::LogPosition written;
  };
  // The objects that exist only while the process runs.
  struct Running {
    std::unique_ptr<store::Promises> promises;
    std::unique_ptr<ObservedPromises> observed_promises;
    std::unique_ptr<store::RaftLog> log;
    std::unique_ptr<ObservedLog> observed_log;
    std::unique_ptr<NetworkPort> transport;
    std::unique_ptr<SnapshotPort> snapshots;
    std::unique_ptr<SimMachine> machine;
    std::unique_ptr<raft::Inbox> inbox;
    std::unique_ptr<raft::Sender> sender;
    // Messages and reports of the log thread. They wait until its write has ended.
    std::unique_ptr<HeldPort> held_messages;
    std::unique_ptr<raft::Sender> held_sender;
    std::unique_ptr<raft::Inbox> held_reports;
    bool write_under_way = false;
    int syncs = 0;
    raft::PublishTable publishes;
    raft::AnswerQueue answers;
    raft::AnswerQueue reads;
    raft::AnswerQueue fetches;
    std::unique_ptr<raft::LogWriter> log_writer;
    std::unique_ptr<raft::Applier> applier;
    std::unique_ptr<raft::Driver> driver;
    // A turn of this thread is already scheduled.
    bool raft_planned = false;
    bool log_planned = false;
    bool apply_planned = false;
    base::TimePoint timer = base::kForever;
    // The apply thread is busy until this time.
    base::TimePoint applies_from = base::TimePoint::min();
  };

  void MoveIn(raft::NodeId id, const raft::HardState& promised);
  raft::NodeOptions Options() const;
  std::unique_ptr<Running> Load();
  void LoadPromises(Running* running);
  store::KvMachineOptions MachineOptions() const;
  std::unique_ptr<store::KvMachine> OpenState(uint64_t number, std::string* damage);
  // Opens the log and the state.
  raft::NodeStart StartMember(Running* running);
  void WatchState(Running* running, std::unique_ptr<store::KvMachine> machine);
  absl::StatusOr<std::unique_ptr<store::Engine>> TakeStaged(uint64_t staged);
  // Whether the server would accept a message from this sender.
  bool MayReceiveFrom(const Packet& packet);
  // Checks that every entry that was durable before the start is still in the log, or was
  // overwritten.
  void CheckDurableLogStays(const DurableLog& before, raft::LogPosition applied);
  void NoteDurableLog(const raft::NodeStart& start);
  void BuildParts(Running* running, raft::NodeStart start);
  void OnTrace(const std::string& line);
  void NoteAppended(const raft::CoreView& before, const raft::Effects& effects);
  void PlanRaft();
  void PlanLog();
  void PlanApply();
  void PlanTimer();
  void RunAnswers();
  void RaftTurn();
  void LogTurn();
  void EndLogTurn();
  void ApplyTurn();
  // Runs `turn`. The process may end in it.
  void RunTurn(void (SimNode::*turn)());
  base::Duration TurnDelay(base::Duration low, base::Duration high);
  void EndProcess(const std::string& why, bool power_goes);
  // Runs `turn` after `delay`, unless the process has ended by then.
  void PlanTurn(base::Duration delay, bool* planned, void (SimNode::*turn)());
  void Tell(const std::string& line) { around_.timeline->Tell(name() + " " + line); }

  const size_t host_;
  raft::NodeId id_;
  // Identifies the data directory.
  uint64_t uuid_ = 0;
  raft::Boot boot_;
  bool founder_ = false;
  // The hard state of an empty data directory.
  raft::HardState promised_;
  const Settings settings_;
  const Surroundings around_;
  World* const world_;
  NodeClock clock_;

  base::SimulatedFileSystem files_;
  // The states on the disk, by number N. The server calls their directories state-N.
  std::map<uint64_t, std::shared_ptr<store::MemoryDisk>> states_;
  std::map<uint64_t, std::string> staged_;
  uint64_t last_staged_ = 0;
  DurableLog durable_;
  Mark mark_;
  // The newest state that clients could read here since the last power loss.
  raft::LogPosition shown_;
  raft::DiskRoom room_ = raft::DiskRoom::kEnough;
  base::TimePoint stalled_until_ = base::TimePoint::min();
  // The number of the damaged copy of the promises.
  std::optional<uint64_t> rotted_promises_;
  bool damaged_ = false;
  // The log was damaged at least once.
  bool log_rotted_ = false;
  // The member had a reason to abstain. Its disk may still say so when it votes again.
  bool abstained_ = false;
  Stray stray_;
  // If this is not zero, the process is killed during its next write, and the power fails this much
  // later.
  base::Duration power_lasts_{};
  bool healed_ = false;

  std::unique_ptr<Running> running_;
  // Changes when the process starts and when it ends. So work that an earlier process scheduled is
  // dropped.
  uint64_t generation_ = 0;
  bool paused_ = false;
};

}  // namespace simulation
