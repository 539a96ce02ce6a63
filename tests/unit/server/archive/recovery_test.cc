// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "server/archive/recovery/inventory.h"
#include "server/archive/recovery/restore.h"
#include "server/backups/offline_state.h"
#include "store/format/state_format.h"
#include "tests/unit/server/archive/archived.h"
#include "tests/unit/store/text_commands.h"

namespace server::archive {
namespace {

using testing::AllOf;

class RecoveryTest : public Archived {
 protected:
  std::vector<absl::Status> Faults() {
    return VerifyArchive(&world_.store, world_.identities, base::IgnoreProgress).value().faults;
  }
};

TEST_F(RecoveryTest, AFaultIsNamedWithTheLastMomentBeforeIt) {
  Put(5);
  const auto whole = objects_;
  const std::string name = LinkName(4);
  const std::function<void()> faults[] = {
      [&] { objects_.erase(name); }, [&] { objects_[name].clear(); },
      [&] { objects_[name].pop_back(); }, [&] { objects_[name] += "\n"; },
      [&] { objects_[name].swap(objects_[LinkName(5)]); }};
  for (const auto& fault : faults) {
    objects_ = whole;
    fault();
    const auto names_both = AllOf(Says(name), Says(" is revision 3 "));
    EXPECT_THAT(Faults(), testing::ElementsAre(names_both));
    const std::string path = world_.NewPath();
    Restored restored;
    EXPECT_THAT(RestoreDirectory({.store = &world_.store}, {.data_dir = path}, &restored).status(),
                names_both);
    EXPECT_FALSE(std::filesystem::exists(path));
    EXPECT_TRUE(world_.Restore({.revision = 3}).ok());
  }
}

TEST_F(RecoveryTest, EachChangedByteIsFound) {
  Put(2);
  ASSERT_THAT(Faults(), testing::IsEmpty());
  for (auto& [name, bytes] : objects_) {
    for (size_t at = 0; at < bytes.size(); at += 1 + bytes.size() / 300) {
      bytes[at] ^= 2;
      ASSERT_THAT(Faults(), testing::Contains(AllOf(Says(name), Says("damaged")))) << at;
      bytes[at] ^= 2;
    }
  }
}

TEST_F(RecoveryTest, AnOlderBackupStandsInForADamagedOne) {
  BackUp();
  Put(1);
  const std::string name = DataName(cluster_[0].backups->backups().at(1));
  objects_[name][2000] ^= 1;
  EXPECT_THAT(Recover({.store = &world_.store}, world_.NewPath()).value().faults,
              testing::ElementsAre(Says(name)));
  ExpectWhole(cluster_[0]);
}

TEST_F(RecoveryTest, EachKeyReachesItsOwnTime) {
  UseNewKey();
  Put(2);
  UseNewKey();
  Put(2);
  const std::vector<age::Identity> keys = world_.identities;
  world_.identities = {keys[0]};
  EXPECT_THAT(world_.Restore({}).status(),
              AllOf(Says(LinkName(4) + " is encrypted"), Says(" is revision 3 ")));
  world_.identities = {keys[1]};
  ExpectWhole(cluster_[0]);
}

TEST_F(RecoveryTest, AMomentOutsideTheWindowIsRefused) {
  Put(1);
  EXPECT_THAT(world_.Restore({.revision = 3}).status(),
              Says("last moment that can be reached is revision 2 "));
  EXPECT_THAT(world_.Restore({.time_ms = world_.CalendarMs() + 1}).status(), Says("ends before"));
  EXPECT_THAT(world_.Restore({.time_ms = 1}).status(),
              Says("first moment that can be reached is revision 1 "));
}

TEST_F(RecoveryTest, NothingExpiresUnderARunningRecovery) {
  Put(3);
  RecoveryOptions options = {.store = &world_.store};
  options.on_download = [&](uint64_t done, uint64_t all) {
    for (int i = 0; done == all && i < 6; ++i) BackUp();
    return absl::OkStatus();
  };
  EXPECT_EQ(Recover(options, world_.NewPath()).value().point.revision(), 4);
  BackUp();
  EXPECT_FALSE(objects_.contains(LinkName(4)));
}

TEST_F(RecoveryTest, ANewClusterHasNoFenceNoAlarmAndAboveABumpNoHistory) {
  cluster_.Commit(raft::EntryKind::kFormat, store::EncodeFormat(base::kNewestFormat));
  Put(3);
  cluster_.Commit("alarm { action: ACTIVATE alarm: NOSPACE memberID: 2 }");
  cluster_.Commit("fence: true");
  cluster_.Commit("delete_range { key: 'key' }");
  Put(1);
  ASSERT_EQ(cluster_[0].machine->revision(), 4);
  Restored restored;
  ASSERT_TRUE(
      RestoreDirectory({.store = &world_.store},
                       {.data_dir = world_.NewPath(), .bump_revision = 100, .mark_compacted = true},
                       &restored)
          .ok());
  const auto machine = OpenOfflineState(restored.data_dir + "/state-1").value();
  EXPECT_EQ(machine->membership().members.size(), 1U);
  store::ApplyText(*machine, "put { key: 'key' value: 'new' }");
  ASSERT_TRUE(TidyOfflineState(machine.get()).ok());
  EXPECT_EQ(machine->revision(), 105);
  EXPECT_EQ(machine->dropped_to(), 104);
  const std::string records = store::RecordsToRestore(*machine).value();
  EXPECT_THAT(records,
              AllOf(testing::HasSubstr("value 4"), testing::Not(testing::HasSubstr("value 3"))));
  auto engine = store::NewMemoryEngine();
  ASSERT_EQ(store::RestoreInto(*machine, world_.NewPath(), {}, engine.get()), absl::OkStatus());
  EXPECT_EQ(store::RecordsToRestore(*store::KvMachine::Open(std::move(engine), {}).value()).value(),
            records);
}

}  // namespace
}  // namespace server::archive
