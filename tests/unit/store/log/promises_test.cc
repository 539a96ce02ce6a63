// SPDX-License-Identifier: Apache-2.0
//
// The promises of a member, in memory and in RocksDB.

#include "store/log/promises.h"

#include <filesystem>
#include <string>
#include <thread>

#include "gtest/gtest.h"
#include "store/engine/rocks_offline.h"
#include "store/engine/rocks_status.h"
#include "store/log/file_meta.h"
#include "store/log/rocks_meta.h"
#include "store/log/twin_meta.h"
#include "tests/unit/store/file_damage.h"

namespace store {
namespace {

// Lets a meta store exist longer than the Promises that use it.
class Borrowed final : public MetaStore {
 public:
  explicit Borrowed(MetaStore* meta) : meta_(meta) {}
  absl::StatusOr<MetaRecords> ReadAll() override { return meta_->ReadAll(); }
  void PutAllDurably(const MetaRecords& records) override { meta_->PutAllDurably(records); }

 private:
  MetaStore* const meta_;
};

std::unique_ptr<Promises> LoadFrom(MetaStore* meta) {
  auto promises = Promises::Load(std::make_unique<Borrowed>(meta));
  EXPECT_TRUE(promises.ok()) << promises.status();
  return *std::move(promises);
}

raft::HardState StateOf(uint64_t term, std::optional<raft::NodeId> vote) {
  return {raft::Term(term), vote};
}

TEST(Promises, ANewMemberHasPromisedNothing) {
  MemoryMetaStore meta;
  const auto promises = LoadFrom(&meta);
  EXPECT_EQ(promises->hard_state(), raft::HardState{});
  EXPECT_FALSE(promises->identity().has_value());
  EXPECT_EQ(promises->state_number(), 1u);
}

TEST(Promises, TermAndVoteAreLoadedInTheNextBoot) {
  MemoryMetaStore meta;
  LoadFrom(&meta)->SaveHardState(StateOf(7, raft::NodeId(3)));
  EXPECT_EQ(LoadFrom(&meta)->hard_state(), StateOf(7, raft::NodeId(3)));
  // A new term clears the vote.
  LoadFrom(&meta)->SaveHardState(StateOf(8, std::nullopt));
  EXPECT_EQ(LoadFrom(&meta)->hard_state(), StateOf(8, std::nullopt));
}

TEST(Promises, AMemberAbstainsUntilThatIsCleared) {
  MemoryMetaStore meta;
  raft::HardState hard_state = StateOf(7, raft::NodeId(3));
  hard_state.abstaining = true;
  LoadFrom(&meta)->SaveHardState(hard_state);
  EXPECT_TRUE(LoadFrom(&meta)->hard_state().abstaining);
  LoadFrom(&meta)->SaveHardState(StateOf(7, raft::NodeId(3)));
  EXPECT_FALSE(LoadFrom(&meta)->hard_state().abstaining);
}

TEST(Promises, EachBootHasItsNumber) {
  MemoryMetaStore meta;
  for (uint64_t boot = 1; boot <= 3; ++boot) EXPECT_EQ(LoadFrom(&meta)->CountBoot(), boot);
}

TEST(Promises, AnOlderCopyBootsWithANumberBehindTheLaterBoot) {
  MemoryMetaStore meta;
  raft::HardState hard_state{raft::Term(3), std::nullopt};
  {
    const auto promises = LoadFrom(&meta);
    promises->CountBoot();
    hard_state.later_boot = raft::Boot(7);
    promises->SaveHardState(hard_state);
  }
  EXPECT_EQ(LoadFrom(&meta)->hard_state(), hard_state);
  EXPECT_EQ(LoadFrom(&meta)->CountBoot(), 8u);
  EXPECT_EQ(LoadFrom(&meta)->CountBoot(), 9u);
}

TEST(Promises, IdentityAndStateStay) {
  MemoryMetaStore meta;
  datum::disk::Identity identity;
  identity.set_cluster_id(1);
  identity.set_member_id(2);
  identity.set_data_dir_uuid("sixteen bytes ..");
  {
    const auto promises = LoadFrom(&meta);
    promises->SaveIdentity(identity);
    promises->SaveTakenState(5, {raft::Term(2), raft::Index(7)});
    EXPECT_EQ(promises->state_number(), 5u);
  }
  const auto promises = LoadFrom(&meta);
  ASSERT_TRUE(promises->identity().has_value());
  EXPECT_EQ(promises->identity()->SerializeAsString(), identity.SerializeAsString());
  EXPECT_EQ(promises->state_number(), 5u);
}

TEST(Promises, RemembersWhetherTheLogIsSettledForAnInstalledState) {
  MemoryMetaStore meta;
  const raft::LogPosition first{raft::Term(2), raft::Index(7)};
  const raft::LogPosition second{raft::Term(2), raft::Index(9)};
  EXPECT_FALSE(LoadFrom(&meta)->LogUnsettledAt({}));
  LoadFrom(&meta)->SaveTakenState(2, first);
  EXPECT_TRUE(LoadFrom(&meta)->LogUnsettledAt(first));
  EXPECT_FALSE(LoadFrom(&meta)->LogUnsettledAt(second));
  // A late report about a replaced state has no effect.
  LoadFrom(&meta)->SaveTakenState(3, second);
  LoadFrom(&meta)->LogSettled(first);
  EXPECT_TRUE(LoadFrom(&meta)->LogUnsettledAt(second));
  LoadFrom(&meta)->LogSettled(second);
  EXPECT_FALSE(LoadFrom(&meta)->LogUnsettledAt(second));
  EXPECT_EQ(LoadFrom(&meta)->state_number(), 3u);
}

TEST(Promises, TheErrorNamesAnUnreadableRecord) {
  for (const char* name : {"hard_state", "identity", "boot_count", "current_state"}) {
    auto meta = std::make_unique<MemoryMetaStore>();
    meta->PutDurably(name, "\xff\xff\xff");
    const absl::Status status = Promises::Load(std::move(meta)).status();
    EXPECT_TRUE(absl::IsDataLoss(status)) << status;
    EXPECT_NE(status.message().find(name), std::string::npos) << status;
  }
}

TEST(PromisesDeathTest, TermsAndVotesCannotGoBack) {
  MemoryMetaStore meta;
  const auto promises = LoadFrom(&meta);
  promises->SaveHardState(StateOf(7, raft::NodeId(3)));
  EXPECT_DEATH(promises->SaveHardState(StateOf(6, std::nullopt)), "the term would decrease");
  EXPECT_DEATH(promises->SaveHardState(StateOf(7, raft::NodeId(4))),
               "the vote of this term would change");
  EXPECT_DEATH(promises->SaveHardState(StateOf(7, std::nullopt)),
               "the vote of this term would change");
}

// Two places for the promises. Their stores exist longer than each boot.
class TwinMetaTest : public testing::Test {
 protected:
  struct Disk {
    MemoryMetaStore records;
    bool damaged = false;
    bool refuses = false;
    int set_aside = 0;
  };

  absl::StatusOr<std::unique_ptr<Promises>> Start() {
    auto meta = TwinMeta::Open(Place(&disks_[0]), Place(&disks_[1]));
    if (!meta.ok()) return meta.status();
    return Promises::Load(*std::move(meta));
  }

  static TwinMeta::Place Place(Disk* disk) {
    return {"disk",
            [disk]() -> absl::StatusOr<std::unique_ptr<MetaStore>> {
              if (disk->damaged) return absl::DataLossError("a checksum");
              if (disk->refuses) return absl::InternalError("not now");
              return std::make_unique<Borrowed>(&disk->records);
            },
            [disk] {
              *disk = {{}, false, false, disk->set_aside + 1};
              return absl::OkStatus();
            }};
  }

  Disk disks_[2];
};

TEST_F(TwinMetaTest, ARecordThatOnePlaceLosesIsReadFromTheOther) {
  ASSERT_TRUE(Start().ok());
  for (uint64_t term = 1; term <= 10; ++term) {
    Start().value()->SaveHardState(StateOf(term, raft::NodeId(3)));
    Disk& lost = disks_[term % 2];
    if (term % 3 == 0) {
      lost.damaged = true;
    } else {
      lost.records = {};
    }
    EXPECT_EQ(Start().value()->hard_state(), StateOf(term, raft::NodeId(3)));
  }
  EXPECT_EQ(disks_[0].set_aside + disks_[1].set_aside, 3);
}

TEST_F(TwinMetaTest, AnOlderCopyIsRepaired) {
  Start().value()->SaveHardState(StateOf(7, std::nullopt));
  const MemoryMetaStore older = disks_[0].records;
  Start().value()->SaveHardState(StateOf(7, raft::NodeId(3)));
  for (Disk& disk : disks_) {
    disk.records = older;
    EXPECT_EQ(Start().value()->hard_state(), StateOf(7, raft::NodeId(3)));
  }
}

TEST_F(TwinMetaTest, AStartThatReachedOnlyTheFirstCopyIsRepairedWhole) {
  datum::disk::Identity identity;
  identity.set_member_id(5);
  const std::string notes = identity.SerializeAsString();  // any message will do
  Start().value()->SaveStart(identity, notes, StateOf(7, raft::NodeId(3)));
  for (int lost : {1, 0}) {
    disks_[lost].records = {};
    const auto promises = Start().value();
    ASSERT_TRUE(promises->identity().has_value());
    EXPECT_EQ(promises->identity()->member_id(), 5u);
    EXPECT_EQ(promises->notes(), notes);
    EXPECT_EQ(promises->hard_state(), StateOf(7, raft::NodeId(3)));
  }
}

// Records as older versions wrote them, before there was a copy.
TEST_F(TwinMetaTest, RecordsWithoutANumberAreRead) {
  datum::disk::HardState record;
  record.set_current_term(7);
  disks_[0].records.PutDurably("hard_state", record.SerializeAsString());
  EXPECT_EQ(Start().value()->hard_state(), StateOf(7, std::nullopt));
  disks_[0].records = {};
  EXPECT_EQ(Start().value()->hard_state(), StateOf(7, std::nullopt));
}

TEST_F(TwinMetaTest, DamagedRecordsAreKeptIfThereIsNoOtherCopy) {
  Start().value()->SaveHardState(StateOf(7, std::nullopt));
  disks_[0].damaged = true;
  disks_[1].records = {};
  EXPECT_TRUE(absl::IsDataLoss(Start().status()));
  disks_[1].damaged = true;
  EXPECT_TRUE(absl::IsDataLoss(Start().status()));
  EXPECT_EQ(disks_[0].set_aside + disks_[1].set_aside, 0);
}

TEST_F(TwinMetaTest, ACopyThatIsTemporarilyUnreadableIsNotLost) {
  Start().value()->SaveHardState(StateOf(7, std::nullopt));
  for (int damaged = 0; damaged < 2; ++damaged) {
    disks_[damaged].damaged = true;
    disks_[1 - damaged].refuses = true;
    EXPECT_TRUE(absl::IsInternal(Start().status())) << Start().status();
    disks_[1 - damaged].refuses = false;
    EXPECT_EQ(Start().value()->hard_state(), StateOf(7, std::nullopt));
  }
}

// Several threads write records.
TEST(TwinMetaThreadsTest, TheLastRecordOfEachThreadIsKept) {
  const std::string directory = testing::TempDir() + "twin_meta_threads_test";
  std::filesystem::remove_all(directory);
  std::filesystem::create_directory(directory);
  base::PosixFileSystem files;
  const auto place = [&](const std::string& name) {
    return TwinMeta::Place{name, [&, name] { return FileMeta::Open(&files, directory, name); },
                           [] { return absl::InternalError("nothing is damaged"); }};
  };
  auto meta = TwinMeta::Open(place("a"), place("b"));
  ASSERT_TRUE(meta.ok()) << meta.status();
  const auto write = [&](const std::string& name) {
    for (int i = 1; i <= 50; ++i) (*meta)->PutDurably(name, std::string(i, 'x'));
  };
  std::thread other(write, "vote");
  write("configuration");
  other.join();
  for (const char* const name : {"a", "b"}) {
    EXPECT_EQ(FileMeta::Open(&files, directory, name).value()->ReadAll().value().size(), 2u);
  }
  const MetaRecords last = {{"vote", std::string(50, 'x')},
                            {"configuration", std::string(50, 'x')}};
  EXPECT_EQ(TwinMeta::Open(place("a"), place("b")).value()->ReadAll().value(), last);
  std::filesystem::remove_all(directory);
}

class RocksMetaTest : public testing::Test {
 protected:
  RocksMetaTest() { std::filesystem::remove_all(directory_); }
  ~RocksMetaTest() override { std::filesystem::remove_all(directory_); }

  const std::string directory_ = testing::TempDir() + "rocks_meta_test";
};

TEST_F(RocksMetaTest, KeepsItsRecords) {
  {
    auto meta = OpenRocksMeta(directory_);
    ASSERT_TRUE(meta.ok()) << meta.status();
    EXPECT_EQ((*meta)->ReadAll().value(), MetaRecords());
    (*meta)->PutDurably("a", std::string("\0\xff", 2));
    (*meta)->PutDurably("b", "");
    (*meta)->PutDurably("a", "again");
  }
  auto meta = OpenRocksMeta(directory_);
  ASSERT_TRUE(meta.ok()) << meta.status();
  EXPECT_EQ((*meta)->ReadAll().value(), (MetaRecords{{"a", "again"}, {"b", ""}}));
}

// Opens a copy of the directory, as after a power failure: the original was neither closed nor
// flushed.
TEST_F(RocksMetaTest, RecordsAreDurableWithoutAClose) {
  const std::string copy = directory_ + ".copy";
  std::filesystem::remove_all(copy);
  auto meta = OpenRocksMeta(directory_);
  ASSERT_TRUE(meta.ok()) << meta.status();
  auto promises = Promises::Load(*std::move(meta));
  ASSERT_TRUE(promises.ok());
  (*promises)->SaveHardState(StateOf(7, raft::NodeId(3)));
  std::filesystem::copy(directory_, copy, std::filesystem::copy_options::recursive);
  auto after = Promises::Load(OpenRocksMeta(copy).value());
  ASSERT_TRUE(after.ok()) << after.status();
  EXPECT_EQ((*after)->hard_state(), StateOf(7, raft::NodeId(3)));
  after->reset();
  std::filesystem::remove_all(copy);
}

TEST_F(RocksMetaTest, ADamagedFirstBlockOfALaterFileIsReported) {
  // Each open writes the record before it into a file.
  for (const char* name : {"a", "b", "c"}) OpenRocksMeta(directory_).value()->PutDurably(name, "v");
  MoveFilesDown(directory_);
  ASSERT_TRUE(FlipBit(FilesNamed(directory_, ".sst").at(1), 5));
  const absl::Status read = OpenRocksMeta(directory_).value()->ReadAll().status();
  EXPECT_TRUE(absl::IsDataLoss(read)) << read;
}

TEST(RocksStatusTest, TemporaryErrorsAreNotDamage) {
  const std::string file = "While open a file for random read: meta/000008.sst";
  EXPECT_TRUE(IsDamage(rocksdb::Status::IOError(file, "No such file or directory")));
  EXPECT_TRUE(IsDamage(rocksdb::Status::IOError("While pread: 000008.sst", "Input/output error")));
  EXPECT_FALSE(IsDamage(rocksdb::Status::IOError(file, "Permission denied")));
  EXPECT_FALSE(IsDamage(rocksdb::Status::IOError(file, "Too many open files")));
  EXPECT_FALSE(IsDamage(rocksdb::Status::IOError("While lock file: meta/LOCK", "No such file")));
}

TEST_F(RocksMetaTest, TheErrorNamesADirectoryThatCannotBeOpened) {
  auto meta = OpenRocksMeta(directory_);
  ASSERT_TRUE(meta.ok());
  const absl::Status second = OpenRocksMeta(directory_).status();  // RocksDB's own lock
  EXPECT_FALSE(second.ok());
  EXPECT_NE(second.message().find(directory_), std::string::npos) << second;
}

}  // namespace
}  // namespace store
