// SPDX-License-Identifier: Apache-2.0

#include "store/backup/etcd_snapshot.h"

#include <fstream>
#include <memory>
#include <string>

#include "base/file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/bolt/bolt_reader.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

using ::testing::HasSubstr;

class EtcdSnapshotTest : public testing::Test {
 protected:
  // Revisions 4 to 7 write "c".
  EtcdSnapshotTest() {
    for (const char* key : {"a", "b", "c", "c", "c", "c"}) EXPECT_TRUE(driver_.Put(key, "v").ok());
  }

  absl::StatusOr<std::unique_ptr<EtcdSnapshot>> Plan() {
    return driver_->PlanEtcdSnapshot("3.7.0");
  }

  // The error of a backup after the record has vanished without a trace.
  std::string ErrorWithout(Family family, const std::string& key) {
    std::unique_ptr<Engine> state = driver_.CopyOfState();
    const WriteOperation removal{family, true, key, {}};
    state->Write({&removal, 1});
    EXPECT_TRUE(driver_->Install(std::move(state)).ok());
    const absl::Status planned = Plan().status();
    EXPECT_TRUE(driver_->lost());
    return planned.ToString();
  }

  MachineDriver driver_;
};

TEST_F(EtcdSnapshotTest, AMissingKeyIsDamage) {
  ASSERT_TRUE(driver_.Compact(3).ok());
  EXPECT_EQ(ErrorWithout(Family::kDatum, "a"),
            "DATA_LOSS: the backup has 2 keys, but the state has 3");
}

TEST_F(EtcdSnapshotTest, AMissingChangeIsDamage) {
  EXPECT_THAT(ErrorWithout(Family::kRevision, RevisionKey({5, 0})),
              HasSubstr("lacks changes before revision 6"));
}

TEST_F(EtcdSnapshotTest, AMissingLastChangeIsDamage) {
  EXPECT_THAT(ErrorWithout(Family::kRevision, RevisionKey({7, 0})),
              HasSubstr("lacks changes before revision 8"));
}

TEST_F(EtcdSnapshotTest, DamageAfterThePlanMakesTheStateLost) {
  const std::unique_ptr<EtcdSnapshot> snapshot = Plan().value();
  EXPECT_TRUE(absl::IsCancelled(snapshot->Write([](std::string_view) { return false; })));
  EXPECT_FALSE(driver_->lost());
  driver_.disk()->DamageKey(Family::kRevision, RevisionKey({6, 0}));
  EXPECT_TRUE(absl::IsDataLoss(snapshot->Write([](std::string_view) { return true; })));
  EXPECT_TRUE(driver_->lost());
}

TEST_F(EtcdSnapshotTest, TheFileStatesItsFormat) {
  const std::string path = testing::TempDir() + "/backup";
  std::ofstream file(path, std::ios::binary);
  const auto append = [&](std::string_view bytes) { return (file << bytes).good(); };
  ASSERT_TRUE(Plan().value()->Write(append).ok());
  file.close();
  std::string format;
  const auto visit = [&](std::string_view key, std::string_view value) {
    if (key == "datumFormat") format = value;
    return absl::OkStatus();
  };
  ASSERT_TRUE(bolt::FileReader::Open(path, 0).value()->ForEach("meta", visit).ok());
  EXPECT_EQ(format, "1");
}

}  // namespace
}  // namespace store
