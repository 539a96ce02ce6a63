// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/simulation.h"
#include "tests/simulation/administrator.h"

#include <memory>
#include <sstream>
#include <utility>

#include "base/end_process.h"
#include "tests/simulation/administrator.h"
#include "tests/simulation/checker.h"
#include "tests/simulation/clients.h"
#include "tests/simulation/conditions.h"
#include "tests/simulation/fault_injector.h"
#include "tests/simulation/full_disk.h"
#include "tests/simulation/history_checker.h"
#include "tests/simulation/network.h"
#include "tests/simulation/sim_leases.h"
#include "tests/simulation/sim_node.h"

namespace simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr base::Duration kElectionTimeout = seconds(1);
// Faults end this long before the end of the run.
constexpr base::Duration kHealing = 10 * kElectionTimeout;
// At the end, clients send no requests for this time. The last writes finish, so that members can
// be compared.
constexpr base::Duration kQuiet = seconds(2);

// The number of members for a seed: mostly 3 or 5.
size_t MembersOf(uint64_t seed) {
  constexpr size_t kMembers[] = {3, 5, 3, 4, 5, 3, 7, 3, 5, 2, 3, 5, 3, 5, 3, 6, 5, 3, 5, 1};
  return kMembers[seed % std::size(kMembers)];
}

// In these runs the members are far apart. A round trip takes four heartbeat intervals.
bool HasSlowLinks(uint64_t seed) { return seed % 11 == 1; }
constexpr base::Duration kSlowLatency = milliseconds(200);

bool HasFewFaults(const RunOptions& options) {
  return options.elections || options.leases || options.slow || options.full_disk;
}

NetworkSettings DrawNetwork(base::Random* random) {
  NetworkSettings settings;
  settings.loss = random->Chance(0.3) ? 0 : static_cast<double>(random->Below(15)) / 100;
  settings.duplication = random->Chance(0.5) ? 0 : 0.05;
  settings.replay = random->Chance(0.5) ? 0 : 0.01;
  settings.bit_flip = random->Chance(0.7) ? 0 : 0.002;
  settings.slow_max = random->Chance(0.3) ? milliseconds(400) : milliseconds(8);
  // Delays that are long enough for simultaneous elections.
  if (random->Chance(0.15)) settings.delay_max = milliseconds(random->Between(50, 300));
  return settings;
}

// The learners that are never promoted.
size_t LearnersOf(uint64_t seed) { return seed % 13 == 5 ? 1 + seed % 6 : 0; }

// In some runs, every other member avoids leadership.
bool AvoidsLeadership(uint64_t seed, size_t host) {
  return seed % 7 == 3 && (seed + host) % 2 == 0;
}

// Some hosts are empty. Members are added there.
size_t HostsOf(uint64_t seed) { return MembersOf(seed) + LearnersOf(seed) + seed % 3; }

SnapshotRoadSettings DrawRoad(base::Random* random) {
  SnapshotRoadSettings settings;
  settings.chunk_bytes = random->Chance(0.5) ? 1 << 10 : 64 << 10;
  // In some runs, the transfer of a state takes very long.
  settings.chunk_max = random->Chance(0.2) ? seconds(2) : milliseconds(5);
  return settings;
}

SimNode::Settings DrawNode(base::Random* random, size_t members) {
  SimNode::Settings settings;
  datum::membership::MembershipChange change;
  for (uint64_t id = 1; id <= members; ++id) {
    settings.founders.push_back(raft::NodeId(id));
    *change.mutable_bootstrap()->add_members() = MemberOn(id, raft::NodeId(id), false);
  }
  settings.bootstrap_command = raft::EncodeConfigurationCommand(
      raft::Configuration(settings.founders), change.SerializeAsString());
  settings.log_reserve_bytes = random->Chance(0.3) ? 256 << 20 : random->Below(24 << 10);
  settings.flush_chance = random->Chance(0.5) ? 0.02 : 0.1;
  settings.sync_max = random->Chance(0.2) ? milliseconds(60) : milliseconds(3);
  settings.segment_bytes = random->Chance(0.5) ? 8 << 10 : 64 << 10;
  settings.log_cache_bytes_max = random->Chance(0.5) ? 2 << 10 : 64 << 10;
  if (random->Chance(0.3)) settings.applying_bytes_max = 1 << 10;
  // One entry per message and few messages in flight: other events then happen between two entries.
  if (random->Chance(0.5)) settings.append_bytes_max = 1;
  if (random->Chance(0.5)) settings.in_flight_messages_max = random->Between(1, 4);
  if (random->Chance(0.4)) settings.slow_turns = 0.02;
  if (random->Chance(0.7)) settings.digest_interval = random->Between(1, 16);
  // Members keep very little log, so even a short absence requires a snapshot.
  if (random->Chance(0.25)) {
    settings.segment_bytes = 1 << 10;
    settings.log_reserve_bytes = 0;
    settings.flush_chance = 0.5;
  }
  return settings;
}

ClientSettings DrawClients(base::Random* random) {
  ClientSettings settings;
  settings.hasty = random->Chance(0.3);
  // Many writes. A disconnected leader then appends many entries that are never committed, and
  // states are compared at the normal interval (raft::kDigestInterval).
  if (random->Chance(0.08)) {
    settings.clients = 24;
    settings.pause_max = milliseconds(random->Chance(0.5) ? 60 : 200);
  }
  return settings;
}

OperatorSettings DrawOperator(base::Random* random) {
  OperatorSettings settings;
  if (random->Chance(0.4)) {
    settings.from_log = 0.5;
    settings.any_leader = 0.5;
    settings.twice = 0.3;
    settings.pause_min = milliseconds(1);
    settings.pause_max = milliseconds(60);
  }
  return settings;
}

class Simulation {
 public:
  explicit Simulation(const RunOptions& options);
  RunResult Run();

 private:
  void BuildNodes(size_t members, size_t hosts);
  SimNode::Surroundings AroundNodes();
  SimNode* FindNode(raft::NodeId id) const;
  void TellRemoved(SimNode* by, raft::NodeId removed);
  void RunUntil(base::TimePoint time);
  void ShapeLinks();
  void RunSlowly();
  void Heal();
  void ProbeUntilServed();
  SimNode* OnlyLeader();
  std::string StateText() const;
  void CheckLiveness();
  void CheckClients();
  bool Failed() const { return !checker_.violation().empty(); }

  const RunOptions options_;
  // Used only with RunOptions::slow.
  const Conditions conditions_ = Conditions::Draw(options_.seed);
  size_t members_ = 0;
  World world_;
  Timeline timeline_;
  Checker checker_;
  SimWatchers watchers_;
  base::TimePoint begin_;
  base::TimePoint end_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  std::unique_ptr<Network> network_;
  std::unique_ptr<SnapshotRoad> road_;
  std::unique_ptr<Operator> operator_;
  std::unique_ptr<FaultInjector> faults_;
  std::unique_ptr<Clients> clients_;
  // Null in half of the runs.
  std::unique_ptr<Administrator> administrator_;
  // Null without RunOptions::leases.
  std::unique_ptr<SimLeases> leases_;
  std::unique_ptr<ProgressChecker> progress_;
  bool served_after_healing_ = false;
};

Simulation::Simulation(const RunOptions& options)
    : options_(options),
      world_(options.seed),
      timeline_(&world_, options.timeline),
      watchers_(options.seed, &checker_) {
  begin_ = world_.now();
  end_ = begin_ + (options.slow ? conditions_.RunLength() + kHealing : options.length);
  members_ = options.slow ? conditions_.hosts.size() : MembersOf(options.seed);
  const size_t hosts = options.slow ? members_ : HostsOf(options.seed);
  base::Random* random = world_.random();
  NetworkSettings links = DrawNetwork(random);
  if (HasSlowLinks(options.seed)) links.latency = kSlowLatency;
  network_ = std::make_unique<Network>(&world_, &timeline_, hosts,
                                       HasFewFaults(options) ? NetworkSettings() : links,
                                       [this](size_t to, const Packet& packet, bool flipped) {
                                         nodes_[to - 1]->Receive(packet, flipped);
                                       });
  road_ = std::make_unique<SnapshotRoad>(
      &world_, DrawRoad(random), [this](raft::NodeId id) { return FindNode(id); },
      [this](const SimNode& from, const SimNode& to) {
        return network_->IsCut(from.host(), to.host()) || network_->IsCut(to.host(), from.host());
      });
  BuildNodes(members_, hosts);
  operator_ = std::make_unique<Operator>(DrawOperator(random), &world_, &nodes_);
  faults_ = std::make_unique<FaultInjector>(&world_, &timeline_, network_.get(), operator_.get(),
                                            &nodes_);
  ClientSettings clients = DrawClients(random);
  // A step counts only the large values of ProgressChecker.
  if (options.slow) clients = {.pause_max = 4 * conditions_.Step(), .large_bytes_max = 3000};
  clients_ = std::make_unique<Clients>(clients, &world_, &checker_, &nodes_);
  if (options.seed % 2 == 0 && !options.slow) {
    administrator_ = std::make_unique<Administrator>(&world_, clients_.get());
  }
}

void Simulation::BuildNodes(size_t members, size_t hosts) {
  base::Random* random = world_.random();
  SimNode::Settings common = DrawNode(random, members);
  // The defaults of the server.
  if (options_.slow)
    common = {common.founders, common.bootstrap_command, milliseconds(50), milliseconds(400)};
  if (HasFewFaults(options_)) common.stall_chance = 0;
  if (HasSlowLinks(options_.seed)) {
    // With one entry for each round trip, no member could catch up before the run ends.
    common.append_bytes_max = SimNode::Settings().append_bytes_max;
    common.in_flight_messages_max = SimNode::Settings().in_flight_messages_max;
  }
  const bool clocks_drift = random->Chance(0.5);
  // Clocks are up to 10 % slow or fast.
  if (clocks_drift) checker_.set_clock_drift(0.25);
  // If reserves differ, one leader sends a snapshot where another one still has the log entries.
  const bool reserves_differ = random->Chance(0.3) && !options_.slow;
  for (size_t host = 1; host <= hosts; ++host) {
    SimNode::Settings settings = common;
    settings.avoids_leadership = AvoidsLeadership(options_.seed, host);
    if (options_.slow) settings.slow_sync = conditions_.hosts[host - 1].sync;
    if (clocks_drift) settings.drift = (static_cast<double>(random->Below(201)) - 100) / 1000;
    // The cache of a member must not change its answers.
    settings.index.cache_bytes = random->Chance(0.5) ? 0 : 64 << 10;
    settings.index.recent_bytes = random->Chance(0.5) ? 0 : 64 << 10;
    settings.index.counted_block_keys = 1 + static_cast<int64_t>(random->Below(4));
    if (reserves_differ) settings.log_reserve_bytes = random->Chance(0.5) ? 0 : 256 << 10;
    nodes_.push_back(std::make_unique<SimNode>(host, settings, AroundNodes()));
  }
}

SimNode::Surroundings Simulation::AroundNodes() {
  SimNode::Surroundings around;
  around.world = &world_;
  around.checker = &checker_;
  around.watchers = &watchers_;
  around.timeline = &timeline_;
  around.road = road_.get();
  around.send = [this](SimNode* from, raft::NodeId to, Packet packet) {
    SimNode* node = FindNode(to);
    if (node != nullptr) network_->Send(from->host(), node->host(), std::move(packet));
  };
  around.tell_removed = [this](SimNode* by, raft::NodeId removed) { TellRemoved(by, removed); };
  around.on_killed = [this](SimNode* node) { faults_->OnKilled(node); };
  around.disks = [this] {
    Disks disks;
    for (const auto& node : nodes_) disks[node->id()] = &node->disk();
    return disks;
  };
  around.on_new_leader = [this](SimNode* node) { faults_->OnNewLeader(node); };
  around.on_promise = [this](SimNode* node) { faults_->OnPromise(node); };
  return around;
}

// Returns the host where the member is or was. A removed member keeps its address.
SimNode* Simulation::FindNode(raft::NodeId id) const {
  for (const auto& node : nodes_) {
    if (node->id() == id) return node.get();
  }
  return nullptr;
}

// Tells the member that it was removed. It stops itself.
void Simulation::TellRemoved(SimNode* by, raft::NodeId removed) {
  world_.After(milliseconds(1), [this, by, removed] {
    SimNode* node = FindNode(removed);
    if (node == nullptr || !node->running() || network_->IsCut(by->host(), node->host())) return;
    timeline_.Tell(node->name() + " was removed and ends itself");
    node->Wipe();
  });
}

void Simulation::RunUntil(base::TimePoint time) {
  while (world_.now() < time && !Failed()) {
    world_.RunUntil(std::min(time, world_.now() + milliseconds(100)));
  }
}

void Simulation::ShapeLinks() {
  for (size_t from = 1; from <= members_; ++from) {
    for (size_t to = 1; to <= members_; ++to) {
      const Conditions::Host& a = conditions_.hosts[from - 1];
      const Conditions::Host& b = conditions_.hosts[to - 1];
      network_->Shape({from, to}, std::max(a.round_trip, b.round_trip) / 2,
                      std::min(a.bytes_per_second, b.bytes_per_second));
    }
  }
}

void Simulation::RunSlowly() {
  timeline_.Tell(conditions_.Describe());
  // In some runs, the members have measured short links first.
  world_.After((options_.seed % 3 == 0 ? 8 : 0) * conditions_.Step(), [this] { ShapeLinks(); });
  progress_ = std::make_unique<ProgressChecker>(&conditions_, &world_, &checker_, &nodes_);
  progress_->Turn();
}

void Simulation::Heal() {
  timeline_.Tell("everything heals");
  faults_->Stop();
  network_->Heal();
  road_->Heal();
  for (const auto& node : nodes_) node->Heal();
  clients_->CalmDown();
}

// Asks one member after the other, until one has served a request.
void Simulation::ProbeUntilServed() {
  SimNode* node = clients_->RandomNode();
  clients_->Probe(node, [this] { served_after_healing_ = true; });
  world_.After(seconds(1), [this] {
    if (!served_after_healing_ && world_.now() + kQuiet < end_) ProbeUntilServed();
  });
}

// Returns the leader. Having none, or more than one, is a failure.
SimNode* Simulation::OnlyLeader() {
  SimNode* leader = nullptr;
  for (const auto& node : nodes_) {
    const raft::Core* core = node->core();
    if (core == nullptr || core->role() != raft::Role::kLeader) continue;
    if (leader != nullptr) checker_.Fail("liveness: two lead after healing");
    leader = node.get();
  }
  if (leader == nullptr) checker_.Fail("liveness: nobody leads after healing:" + StateText());
  return leader;
}

std::string Simulation::StateText() const {
  std::ostringstream state;
  for (const auto& node : nodes_) {
    const raft::Core* core = node->core();
    if (core == nullptr) continue;
    state << " n" << node->id() << ":" << raft::RoleName(core->role()) << " t"
          << core->current_term() << " last=" << core->log().last()
          << " commit=" << core->commit_index() << " applied=" << core->last_applied()
          << (core->hard_state().abstaining ? " abstaining" : "")
          << (core->state_lost() ? " lost" : "");
  }
  return state.str();
}

void Simulation::CheckLiveness() {
  const SimNode* leader = OnlyLeader();
  if (leader == nullptr) return;
  for (const auto& node : nodes_) {
    if (!leader->core()->configuration().IsMember(node->id())) continue;
    if (node->core() == nullptr) {
      return checker_.Fail("liveness: " + node->name() + " does not run after healing");
    }
    if (node->core()->hard_state().abstaining) {
      return checker_.Fail("liveness: a member still abstains after healing:" + StateText());
    }
    if (AvoidsLeadership(options_.seed, leader->host()) &&
        !AvoidsLeadership(options_.seed, node->host()) &&
        leader->core()->configuration().IsVoter(node->id())) {
      checker_.Fail("liveness: a member that avoids leadership leads after healing:" + StateText());
    }
    if (node->kv()->applied() != leader->kv()->applied() || node->kv()->lost() ||
        node->kv()->state_hash() != leader->kv()->state_hash()) {
      checker_.Fail("liveness: members differ after healing:" + StateText());
    }
  }
  if (!served_after_healing_) {
    checker_.Fail("liveness: no write and read were served after healing:" + StateText());
  }
}

void Simulation::CheckClients() {
  checker_.Finish();
  const std::string violation = CheckHistory(clients_->history());
  if (!violation.empty()) checker_.Fail(violation);
}

RunResult Simulation::Run() {
  for (size_t host = 1; host <= members_; ++host) {
    nodes_[host - 1]->Found(raft::NodeId(host));
  }
  if (options_.slow) RunSlowly();
  // The full member may need a snapshot, which must not take the whole run.
  if (options_.full_disk) road_->Heal();
  if (options_.full_disk && members_ >= 3) FillOneDisk(&world_, &checker_, &nodes_, members_);
  for (size_t i = 1; i <= LearnersOf(options_.seed) && !options_.slow; ++i)
    operator_->AddLearner(members_ + i);
  operator_->Start();
  faults_->Plan(options_.faults ? *options_.faults : FaultsOf(options_));
  clients_->Start();
  if (options_.leases) {
    leases_ = std::make_unique<SimLeases>(&world_, network_.get(), &checker_, &nodes_);
    leases_->Start();
  }
  if (administrator_ != nullptr) administrator_->Start();
  RunUntil(end_ - kHealing);
  if (!Failed()) {
    Heal();
    ProbeUntilServed();
  }
  RunUntil(end_ - kQuiet);
  clients_->Stop();
  if (leases_ != nullptr) leases_->Stop();
  if (administrator_ != nullptr) administrator_->Stop();
  operator_->Stop();
  RunUntil(end_ - milliseconds(1));
  if (!Failed()) CheckLiveness();
  if (options_.elections && faults_->longest_election() > kElectionMax) {
    checker_.Fail("elections: nobody led for " +
                  std::to_string(faults_->longest_election() / milliseconds(1)) +
                  " ms after a leader was killed");
  }
  CheckClients();
  if (!Failed()) watchers_.Finish(world_.now());
  if (options_.history != nullptr) WriteJson(clients_->history(), begin_, options_.history);
  if (Failed()) timeline_.Tell("VIOLATION: " + checker_.violation());
  return {checker_.violation(),
          nodes_.size(),
          world_.events(),
          checker_.committed(),
          checker_.acknowledged_operations(),
          checker_.reads(),
          checker_.terms_led(),
          static_cast<uint64_t>((end_ - begin_) / std::chrono::seconds(1)),
          faults_->longest_election(),
          timeline_.hash()};
}

}  // namespace

std::vector<Fault> FaultsOf(const RunOptions& options) {
  const base::Duration end = options.length - kHealing;
  if (options.slow || options.full_disk) return {};
  if (options.leases) return DrawOutages(options.seed, end);
  if (options.elections) {
    // Smaller clusters have no quorum without their leader.
    return MembersOf(options.seed) < 3 ? std::vector<Fault>() : DrawLeaderKills(options.seed, end);
  }
  return DrawFaults(options.seed, HostsOf(options.seed), end);
}

RunResult Run(const RunOptions& options) {
  base::SetEndProcess([](const std::string& why) { throw ProcessEnded{why}; });
  return Simulation(options).Run();
}

}  // namespace simulation
