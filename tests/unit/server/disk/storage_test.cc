// SPDX-License-Identifier: Apache-2.0

#include "server/disk/storage.h"

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "gtest/gtest.h"
#include "server/disk/lost_promises.h"
#include "store/engine/rocks_engine.h"
#include "store/format/state_format.h"

namespace server {
namespace {

class StorageTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string path = testing::TempDir() + "/storage.XXXXXX";
    ASSERT_NE(mkdtemp(path.data()), nullptr);
    config_.data_dir = path + "/d";
  }

  absl::StatusOr<std::unique_ptr<Storage>> Open() {
    RETURN_IF_ERROR(Introduce());
    return Storage::Open(config_);
  }

  // Stands for server/start.
  absl::Status Introduce() {
    base::PosixFileSystem files;
    ASSIGN_OR_RETURN(const auto directory, DataDir::Open(config_.data_dir));
    ASSIGN_OR_RETURN(const auto promises,
                     OpenOrRecoverPromises(&files, *directory, config_.initial_cluster_token));
    datum::disk::Identity identity = promises->identity().value_or(datum::disk::Identity());
    if (identity.member_id() != 0) return absl::OkStatus();
    knew_living_ = identity.heard_living_cluster();
    asks_at_ = ConfigOfFirstStart(config_, identity).initial_cluster;
    if (hears_living_) return absl::CancelledError("ended while waiting");
    ASSIGN_OR_RETURN(const InitialCluster cluster, ComputeInitialCluster(config_));
    ++introductions_;
    identity.Clear();
    identity.set_cluster_id(cluster.cluster_id);
    identity.set_member_id(cluster.self);
    identity.set_member_name(config_.name);
    identity.set_cluster_token(config_.initial_cluster_token);
    identity.set_data_dir_uuid(DataDir::NewUuid());
    for (const InitialMember& initial : cluster.members) {
      if (joins_) break;
      datum::disk::InitialMember* member = identity.add_initial_members();
      member->set_member_id(initial.id);
      member->set_name(initial.name);
      member->mutable_peer_urls()->Assign(initial.peer_urls.begin(), initial.peer_urls.end());
      if (initial.id == cluster.self) member->set_data_dir_uuid(identity.data_dir_uuid());
    }
    promises->SaveHardState(hard_state_);
    promises->SaveIdentity(identity);
    return absl::OkStatus();
  }

  std::string WhyNot() { return std::string(Open().status().message()); }

  // A member of a cluster of three, with three entries in its log and its state.
  void FillThree() {
    config_.initial_cluster =
        "default=http://localhost:2380,b=http://localhost:2381,c=http://localhost:2382";
    Fill(3);
  }

  void LosePromises() {
    std::filesystem::remove_all(config_.data_dir + "/meta");
    std::filesystem::remove(config_.data_dir + "/meta-copy");
  }

  // Puts this many entries of term 1 into the log and the state.
  void Fill(uint64_t entries_wanted) {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    (*storage)->promises->SaveHardState({.current_term = raft::Term(1), .voted_for = {}});
    for (uint64_t index = 1; index <= entries_wanted; ++index) {
      auto entry = std::make_shared<raft::Entry>();
      entry->term = raft::Term(1);
      entry->index = raft::Index(index);
      entry->kind = raft::EntryKind::kLeaderStart;
      const raft::EntryRef entries[] = {entry};
      (*storage)->log->Append(entries);
      (*storage)->log->Sync();
      const raft::ApplyItem items[] = {{entry, false}};
      std::vector<raft::ApplyResult> results;
      (*storage)->machine->Apply(items, &results);
    }
    (*storage)->machine->Flush();
  }

  Config config_;
  bool joins_ = false;
  raft::HardState hard_state_;
  int introductions_ = 0;
  bool hears_living_ = false;
  bool knew_living_ = false;
  std::string asks_at_;
};

TEST_F(StorageTest, ANewMemberStartsEmptyAndKeepsItsIdentity) {
  std::string uuid;
  {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    EXPECT_EQ((*storage)->start.boot_count, 1u);
    EXPECT_EQ((*storage)->start.last_index, raft::Index(0));
    EXPECT_EQ((*storage)->found, "term=0 vote=none last_index=0 applied_index=0 revision=1 boot=1");
    uuid = (*storage)->promises->identity()->data_dir_uuid();
    EXPECT_EQ(uuid.size(), 16u);
    (*storage)->promises->SaveHardState(
        {.current_term = raft::Term(7), .voted_for = raft::NodeId(0xabc)});
  }
  auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->promises->identity()->data_dir_uuid(), uuid);
  EXPECT_EQ((*storage)->start.hard_state.current_term, raft::Term(7));
  EXPECT_EQ((*storage)->found, "term=7 vote=abc last_index=0 applied_index=0 revision=1 boot=2");
}

TEST_F(StorageTest, EntriesInTheLogAreAppliedAgainAfterARestart) {
  {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    auto entry = std::make_shared<raft::Entry>();
    entry->term = raft::Term(1);
    entry->index = raft::Index(1);
    const raft::EntryRef entries[] = {entry};
    (*storage)->log->Append(entries);
    (*storage)->log->Sync();
  }
  auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->start.last_index, raft::Index(1));
  ASSERT_EQ((*storage)->start.tail.size(), 1u);
}

TEST_F(StorageTest, FlagsForTheFirstStartAreIgnoredLater) {
  config_.initial_cluster = "default=http://localhost:2380";
  ASSERT_TRUE(Open().ok());
  EXPECT_TRUE(Open().value()->ignored_flags.empty());
  config_.initial_cluster_token = "another";
  config_.initial_cluster = "default=http://localhost:7777";
  config_.initial_cluster_state = "existing";
  const auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  const std::string why = " cause=\"it is used only for the first start\"";
  EXPECT_EQ(
      (*storage)->ignored_flags,
      (std::vector<std::string>{
          "flag ignored flag=--initial-cluster-token value=\"another\" in_use=\"etcd-cluster\"" +
              why,
          "flag ignored flag=--initial-cluster value=\"default=http://localhost:7777\" "
          "in_use=\"default=http://localhost:2380\"" +
              why}));
}

TEST_F(StorageTest, OneDamagedCopyOfThePromisesIsRepaired) {
  {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    (*storage)->promises->SaveHardState({raft::Term(7), raft::NodeId(0xabc)});
  }
  const auto damage = [&](int copy) {
    if (copy == 0) return std::filesystem::resize_file(config_.data_dir + "/meta-copy", 20);
    if (copy == 1) return (void)std::filesystem::remove_all(config_.data_dir + "/meta");
    // Changes one byte, so that CURRENT names a missing file.
    if (copy == 2) {
      std::fstream current(config_.data_dir + "/meta/CURRENT", std::ios::in | std::ios::out);
      current.seekp(strlen("MANIFEST-")).put('1');
      return;
    }
    for (const auto& file : std::filesystem::directory_iterator(config_.data_dir + "/meta")) {
      if (file.path().filename().string().rfind("MANIFEST", 0) != 0) continue;
      std::filesystem::resize_file(file.path(), 20);
    }
  };
  for (int copy = 0; copy < 4; ++copy) {
    damage(copy);
    const auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    EXPECT_EQ((*storage)->start.hard_state, (raft::HardState{raft::Term(7), raft::NodeId(0xabc)}));
  }
}

TEST_F(StorageTest, TheOnlyVoterContinuesWithoutItsPromises) {
  const std::string uuid = Open().value()->identity().data_dir_uuid();
  Fill(3);
  LosePromises();
  const auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->identity().data_dir_uuid(), uuid);
  EXPECT_EQ((*storage)->start.hard_state, (raft::HardState{raft::Term(2), std::nullopt}));
  EXPECT_EQ((*storage)->start.last_index, raft::Index(3));
  EXPECT_EQ((*storage)->start.boot_count, 3u);
}

// The log may contain other voters. A member that continues alone would then be a second cluster.
TEST_F(StorageTest, TheOnlyVoterDoesNotContinueWithoutItsLogAndPromises) {
  ASSERT_TRUE(Open().ok());
  LosePromises();
  std::filesystem::remove_all(config_.data_dir + "/log");
  for (int start = 0; start < 2; ++start) {
    EXPECT_NE(WhyNot().find("whether it was the only voter"), std::string::npos) << WhyNot();
  }
  EXPECT_TRUE(std::filesystem::exists(config_.data_dir + "/state-1"));
}

TEST_F(StorageTest, AMemberOfThreeWithoutItsPromisesBecomesANewMember) {
  FillThree();
  LosePromises();
  std::ofstream(config_.data_dir + "/leases") << "the renewals of the old member";
  hears_living_ = true;
  EXPECT_FALSE(Open().ok());
  EXPECT_TRUE(knew_living_) << "otherwise the member could found another cluster";
  EXPECT_EQ(asks_at_,
            "b=http://localhost:2381,c=http://localhost:2382,default=http://localhost:2380");
  EXPECT_TRUE(std::filesystem::exists(config_.data_dir + "/set-aside-1/log"));
  EXPECT_TRUE(std::filesystem::exists(config_.data_dir + "/set-aside-1/state-1"));
  EXPECT_FALSE(std::filesystem::exists(config_.data_dir + "/log"));
  EXPECT_FALSE(std::filesystem::exists(config_.data_dir + "/leases"));
  hears_living_ = false;
  joins_ = true;
  const auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->start.last_index, raft::Index());
}

TEST_F(StorageTest, AMemberWithoutItsPromisesDoesNotAskMembersThatNeverStarted) {
  datum::disk::Identity lost;
  for (const char* name : {"default", "", "b"}) {
    datum::disk::InitialMember* member = lost.add_initial_members();
    member->set_name(name);
    member->add_peer_urls(absl::StrCat("http://", name, "host:2380"));
  }
  const Config first_start = ConfigOfFirstStart(config_, lost);
  EXPECT_EQ(first_start.initial_cluster, "default=http://defaulthost:2380,b=http://bhost:2380");
  EXPECT_TRUE(ComputeInitialCluster(first_start).ok());
}

TEST_F(StorageTest, ANewerStateIsNeitherReplacedNorSetAside) {
  FillThree();
  {
    const auto state = store::RocksEngine::Open({.directory = config_.data_dir + "/state-1"});
    ASSERT_TRUE(state.ok()) << state.status();
    const std::string format = store::EncodeFormat(base::kNewestFormat + 1);
    const store::WriteOperation record{store::Family::kApplied, false, store::kFormatName, format};
    (*state)->Write({&record, 1});
    (*state)->Flush();
  }
  EXPECT_NE(WhyNot().find("A newer Datum"), std::string::npos);
  LosePromises();
  EXPECT_NE(WhyNot().find("A newer Datum"), std::string::npos);
  EXPECT_FALSE(std::filesystem::exists(config_.data_dir + "/set-aside-1"));
}

TEST_F(StorageTest, AnInterruptedRaiseOfTheDirectoryIsCompleted) {
  Fill(1);
  const std::filesystem::path directory = config_.data_dir;
  std::filesystem::copy_file(directory / "format-1", directory / "format-2");
  std::filesystem::create_directory(directory / "lock.new");
  std::filesystem::rename(directory / "lock", directory / "lock.new/lock");
  const auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->directory->format(), 2u);
  EXPECT_TRUE(std::filesystem::exists(directory / "lock/lock"));
  EXPECT_FALSE(std::filesystem::exists(directory / "format-1"));
  EXPECT_NE(WhyNot().find("in use"), std::string::npos);
}

TEST_F(StorageTest, DataOfAnUnknownMemberIsNotChanged) {
  FillThree();
  LosePromises();
  std::filesystem::remove(config_.data_dir + "/log/owner");
  std::filesystem::remove(config_.data_dir + "/state-1/owner");
  EXPECT_NE(WhyNot().find("move the directory away, and start again"), std::string::npos)
      << WhyNot();
  EXPECT_TRUE(std::filesystem::exists(config_.data_dir + "/log"));
}

TEST_F(StorageTest, AStateWithoutItsLogAbstains) {
  FillThree();
  std::filesystem::remove_all(config_.data_dir + "/log");
  for (int start = 0; start < 2; ++start) {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    EXPECT_TRUE((*storage)->start.hard_state.abstaining);
    EXPECT_EQ((*storage)->start.log_base, (raft::LogPosition{raft::Term(1), raft::Index(3)}));
    EXPECT_FALSE((*storage)->start.state_lost);
  }
}

TEST_F(StorageTest, ALostStateIsRebuiltFromACompleteLog) {
  FillThree();
  std::filesystem::remove_all(config_.data_dir + "/state-1");
  auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_FALSE((*storage)->start.state_lost);
  EXPECT_FALSE((*storage)->start.hard_state.abstaining);
  EXPECT_EQ((*storage)->start.applied.index, raft::Index(0));
  EXPECT_EQ((*storage)->start.tail.size(), 3u);
}

TEST_F(StorageTest, ALostStateIsFetchedIfTheLogWasReleased) {
  FillThree();
  {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    (*storage)->log->Restart({raft::Term(1), raft::Index(3)});
    (*storage)->promises->SaveConfiguration(
        raft::Index(2), raft::Configuration({raft::NodeId(5), raft::NodeId(6)}));
  }
  std::filesystem::remove_all(config_.data_dir + "/state-1");
  auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_TRUE((*storage)->start.state_lost);
  EXPECT_TRUE((*storage)->machine->lost());
  EXPECT_EQ((*storage)->start.last_index, raft::Index(3));
  ASSERT_EQ((*storage)->start.configurations.size(), 1u);
  EXPECT_EQ((*storage)->start.configurations[0].first, raft::Index(2));
  EXPECT_EQ((*storage)->start.configurations[0].second.voters().size(), 2u);
}

TEST_F(StorageTest, AnInstalledStateStaysInUse) {
  FillThree();
  {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    const std::string staged = config_.data_dir + "/staged";
    ASSERT_TRUE((*storage)->machine->Checkpoint(staged).ok());
    const auto taken = (*storage)->TakeStaged(staged);
    ASSERT_TRUE(taken.ok()) << taken.status();
    // The new state is in use only after it was checked.
    EXPECT_EQ((*storage)->promises->state_number(), 1u);
    (*storage)->KeepTaken({raft::Term(1), raft::Index(3)});
  }
  auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->start.applied.index, raft::Index(3));
  EXPECT_TRUE(std::filesystem::exists(config_.data_dir + "/state-2"));
  EXPECT_FALSE(std::filesystem::exists(config_.data_dir + "/state-1"));
}

// The previous boot ended after the new state was installed. In the first case, the log had not
// been restarted yet. In the second case, it had.
TEST_F(StorageTest, ALogThatEndsBeforeAnInstalledStateHasLostEntriesOnlyAfterItsRestart) {
  const raft::LogPosition position{raft::Term(1), raft::Index(3)};
  FillThree();
  for (const bool settled : {false, true}) {
    {
      auto storage = Open();
      ASSERT_TRUE(storage.ok()) << storage.status();
      (*storage)->promises->SaveTakenState((*storage)->promises->state_number(), position);
      if (settled) (*storage)->promises->LogSettled(position);
      (*storage)->log->Restart({raft::Term(1), raft::Index(1)});
    }
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    EXPECT_EQ((*storage)->start.hard_state.abstaining, settled);
    EXPECT_EQ((*storage)->start.log_base, position);
    EXPECT_EQ((*storage)->start.last_index, position.index);
    EXPECT_FALSE((*storage)->promises->LogUnsettledAt(position));
  }
}

TEST_F(StorageTest, TheOnlyVoterDoesNotStartWithoutItsLog) {
  ASSERT_TRUE(Open().ok());
  std::filesystem::remove_all(config_.data_dir + "/log");
  for (int start = 0; start < 2; ++start) {
    EXPECT_NE(WhyNot().find("no other member has a copy"), std::string::npos) << WhyNot();
  }
}

TEST_F(StorageTest, WithATruncatedLogTheMemberAbstainsAndContinuesAfterItsState) {
  FillThree();
  // Keeps the header and the first of three batches, with one sector each.
  const std::string segment = config_.data_dir + "/log/0000000000000001.log";
  std::filesystem::resize_file(segment, 1024);
  for (int start = 0; start < 2; ++start) {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    EXPECT_TRUE((*storage)->start.hard_state.abstaining);
    EXPECT_EQ((*storage)->start.log_base, (raft::LogPosition{raft::Term(1), raft::Index(3)}));
    EXPECT_EQ((*storage)->start.last_index, raft::Index(3));
    EXPECT_TRUE((*storage)->start.tail.empty());
  }
}

TEST_F(StorageTest, AJoiningMemberHasVotedForTheLeaderThatAcceptedIt) {
  joins_ = true;
  hard_state_ = {.current_term = raft::Term(4), .voted_for = raft::NodeId(9)};
  auto storage = Open();
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ((*storage)->start.hard_state, hard_state_);
  EXPECT_TRUE((*storage)->founders.empty());
  EXPECT_EQ(introductions_, 1);
}

TEST_F(StorageTest, ADirectoryIsIntroducedUntilItHasAnIdentity) {
  config_.initial_cluster = "not a cluster";
  EXPECT_FALSE(Open().ok());
  config_.initial_cluster = "";
  std::string uuid;
  for (int start = 0; start < 2; ++start) {
    auto storage = Open();
    ASSERT_TRUE(storage.ok()) << storage.status();
    ASSERT_EQ((*storage)->founders.size(), 1u);
    uuid = (*storage)->founders[0].data_dir_uuid;
    EXPECT_EQ(uuid, (*storage)->identity().data_dir_uuid());
  }
  EXPECT_EQ(introductions_, 1);
}

// The flags of the first start have no effect after `member update`, as in etcd.
TEST_F(StorageTest, ADirectoryWithAnIdentityIgnoresTheInitialCluster) {
  FillThree();
  config_.initial_advertise_peer_urls = {"http://localhost:7777"};
  ASSERT_TRUE(config_.Validate().ok()) << config_.Validate();
  EXPECT_TRUE(Open().ok()) << WhyNot();
  EXPECT_EQ(introductions_, 1);
  config_.data_dir += "-new";
  EXPECT_NE(WhyNot().find("--initial-cluster: it has default="), std::string::npos) << WhyNot();
}

TEST_F(StorageTest, AMemberThatHadAnotherDirectoryStartsAtAHigherBootNumber) {
  joins_ = true;
  hard_state_ = {.current_term = raft::Term(4), .voted_for = raft::NodeId(9), .abstaining = true};
  EXPECT_EQ(Open().value()->start.boot_count, 1024u);
  EXPECT_EQ(Open().value()->start.boot_count, 1025u);
}

}  // namespace
}  // namespace server
