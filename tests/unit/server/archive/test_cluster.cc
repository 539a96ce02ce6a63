// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/server/archive/test_cluster.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/calendar.h"
#include "base/random.h"
#include "base/status.h"
#include "gtest/gtest.h"
#include "server/backups/offline_state.h"
#include "tests/unit/store/restored_state.h"
#include "tests/unit/store/text_commands.h"

namespace server::archive {
namespace {

// A restore derives both ids from the peer URLs.
uint64_t ClusterIdOf(const TestMember& member) {
  return member.machine->first_state() == 0 ? 7 : member.id();
}

}  // namespace

World::World()
    : began_ms(base::CalendarMs()),
      directory(absl::StrCat(testing::TempDir(), "/archive-", base::EntropySeed())) {
  std::filesystem::create_directories(directory);
}

World::~World() { std::filesystem::remove_all(directory); }

std::string World::NewPath() { return absl::StrCat(directory, "/", ++paths); }

absl::StatusOr<std::string> World::Restore(const Target& target) {
  ASSIGN_OR_RETURN(const Recovered recovered,
                   Recover({&store, identities, target}, directory + "/restored"));
  return store::RecordsToRestore(*recovered.machine);
}

TestMember::TestMember(TestCluster* cluster, uint64_t id, const std::string& state)
    : machine(OpenOfflineState(state).value()),
      cluster_(cluster),
      id_(id),
      data_dir_(cluster->world->NewPath()),
      released_(machine->applied().index) {
  std::filesystem::create_directory(data_dir_);
  Reboot();
}

absl::Status TestMember::ChangeAncestry(absl::FunctionRef<void(store::Ancestry*)> change) {
  if (!cluster_->names_history) return absl::OkStatus();
  store::Ancestry next =
      Source{.cluster_id = ClusterIdOf(*this), .machine = machine.get()}.ReadFacts().ancestry;
  const std::string before = next.SerializeAsString();
  change(&next);
  if (next.SerializeAsString() == before) return absl::OkStatus();
  if (next.id() == 0) next.set_id(++cluster_->world->ids);
  next.set_cluster_id(ClusterIdOf(*this));
  next.set_edition(next.edition() + 1);
  etcdserverpb::InternalRaftRequest command;
  command.set_ancestry(next.SerializeAsString());
  cluster_->Commit(command);
  Apply();
  return absl::OkStatus();
}

void TestMember::Reboot() {
  World* const world = cluster_->world;
  const auto status = [this] {
    const raft::LogPosition applied = machine->applied();
    return raft::NodeStatus{.self = raft::NodeId(id_),
                            .term = applied.term,
                            .leader = leader,
                            .last_index = applied.index};
  };
  Source source = {.cluster_id = ClusterIdOf(*this),
                   .member_id = id_,
                   .data_dir_uuid = absl::StrCat(cluster_->disks, id_),
                   .own_urls = cluster_->own_urls,
                   .machine = machine.get(),
                   .log = this,
                   .status = status,
                   .clock = world,
                   .calendar_ms = [world] { return world->CalendarMs(); },
                   .recipients = [this] { return cluster_->recipients; }};
  source.wait = [world](base::Duration pause) {
    world->now += pause;
    world->meanwhile();
    return true;
  };
  source.mark_log = [this, world] {
    cluster_->Commit(absl::StrCat("alarm { memberID: ", ++world->ids, " }"));
    Apply();
    return absl::OkStatus();
  };
  const RecordsOptions records = {
      .url = cluster_->archive_url,
      .data_dir = data_dir_,
      .change_ancestry = std::bind_front(&TestMember::ChangeAncestry, this)};
  log.emplace(source, records, &world->store, kPollInterval, cluster_->window);
  source.wait = [this, world](base::Duration pause) {
    world->now += pause;
    return Step().ok() && leader != raft::kNobody;
  };
  backups.emplace(BackupArchiverOptions{
                      kTestBackupInterval, cluster_->window, world->NewPath(), [] { return false; },
                      &pace_, [this] { return log->CheckOwner().ok() ? log->head() : Link(); },
                      [this](uint64_t run_id) { log->EndRun(run_id); }},
                  source, &world->store);
}

void TestMember::Apply(size_t count) {
  const auto rest = std::span(cluster_->entries).subspan(machine->applied().index.value());
  ApplyEntries(rest.first(std::min(count, rest.size())), machine.get());
}

absl::Status TestMember::Tick() {
  cluster_->world->now += kPollInterval;
  Apply();
  RETURN_IF_ERROR(Step());
  return backups->Step();
}

absl::StatusOr<std::vector<raft::EntryRef>> TestMember::Read(raft::Index from,
                                                             size_t /*bytes_max*/) {
  if (from <= released_ || from > machine->applied().index)
    return absl::OutOfRangeError("no such entry");
  std::vector<raft::EntryRef> read = {cluster_->entries[from.value() - 1]};
  // The log goes on with an entry that will never be committed.
  if (from == machine->applied().index)
    read.push_back(std::make_shared<raft::Entry>(raft::Entry{.index = from + 1}));
  return read;
}

raft::LogPosition TestMember::Release(raft::Index through) {
  released_ = through;
  return cluster_->entries[through.value() - 1]->position();
}

TestCluster::TestCluster(World* in, std::string on_disks, size_t size)
    : world(in), disks(std::move(on_disks)) {
  datum::membership::MembershipChange change;
  for (uint64_t id = 1; id <= size; ++id) {
    members.emplace_back(this, id, world->NewPath());
    store::Member* const member = change.mutable_bootstrap()->add_members();
    member->set_id(id);
    member->add_peer_urls(absl::StrCat("http://", disks, id, ":2380"));
    member->set_data_dir_uuid(absl::StrCat(disks, id));
  }
  Commit(change, {});
}

TestCluster::TestCluster(World* in, const std::string& data_dir)
    : world(in), disks(data_dir), entries(1) {
  const std::string state = data_dir + "/state-1";
  const store::Member self = OpenOfflineState(state).value()->membership().members.at(0);
  own_urls = {self.peer_urls(0)};
  members.emplace_back(this, self.id(), state).leader = raft::NodeId(self.id());
  Commit(raft::EntryKind::kLeaderStart, "");
}

TestCluster::TestCluster(TestCluster* original, const std::string& url)
    : world(original->world),
      disks(original->disks),
      own_urls({url}),
      names_history(original->names_history),
      term(original->term.value() + 1),
      entries(original->entries) {
  const TestMember& first = (*original)[0];
  const std::string state = world->NewPath();
  EXPECT_EQ(first.machine->Checkpoint(state), absl::OkStatus());
  members.emplace_back(this, first.id(), state).leader = first.leader;
  members[0].released_ = first.released_;
  Commit(raft::EntryKind::kLeaderStart, "");
}

void TestCluster::SetClock(int64_t error_ms, bool is_measured) {
  const std::string tick =
      absl::StrCat("retention { tick { step_from { time_ms: ", world->CalendarMs(),
                   " } step_from_index: ", entries.size(), " } }");
  world->clock_error_ms = error_ms;
  if (is_measured) Commit(tick);
}

void TestCluster::Elect() {
  term = raft::Term(term.value() + 1);
  Commit(raft::EntryKind::kLeaderStart, "");
}

void TestCluster::Commit(raft::EntryKind kind, std::string command) {
  entries.push_back(
      std::make_shared<raft::Entry>(raft::Entry{.term = term,
                                                .index = raft::Index(entries.size() + 1),
                                                .kind = kind,
                                                .publish_id = raft::PublishId(base::EntropySeed()),
                                                .command = std::move(command)}));
}

void TestCluster::Commit(etcdserverpb::InternalRaftRequest request) {
  world->now += std::chrono::milliseconds(1);
  request.set_time_ms(world->CalendarMs());
  Commit(raft::EntryKind::kCommand, request.SerializeAsString());
}

void TestCluster::Commit(const std::string& text) {
  Commit(store::ParseCommand(text + " by_server: true"));
}

void TestCluster::Commit(const datum::membership::MembershipChange& change,
                         std::vector<raft::NodeId> learners) {
  std::vector<raft::NodeId> voters;
  for (uint64_t id = 1; id <= members.size(); ++id) voters.emplace_back(id);
  Commit(raft::EntryKind::kConfiguration,
         raft::EncodeConfigurationCommand(raft::Configuration(voters, std::move(learners)),
                                          change.SerializeAsString()));
}

}  // namespace server::archive
