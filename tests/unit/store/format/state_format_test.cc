// SPDX-License-Identifier: Apache-2.0

#include "store/format/state_format.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "store/format/errors.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

using etcdserverpb::InternalRaftRequest;

// Field 15, with no content. No command and no membership change has it.
constexpr std::string_view kUnknownField("\x7a\x00", 2);

void ApplyEntry(MachineDriver* driver, raft::EntryKind kind, const std::string& command) {
  const raft::ApplyItem item = driver->Item(command, kind);
  std::vector<raft::ApplyResult> results;
  (*driver)->Apply({&item, 1}, &results);
  EXPECT_TRUE(results.at(0).status.ok()) << results.at(0).status;
}

void Raise(MachineDriver* driver, base::Format format) {
  ApplyEntry(driver, raft::EntryKind::kFormat, EncodeFormat(format));
}

absl::Status OpenWithRecord(std::string_view name, const std::string& value) {
  MachineDriver driver;
  EXPECT_TRUE(driver.Put("a", "1").ok());
  std::unique_ptr<Engine> state = driver.CopyOfState();
  const WriteOperation record{Family::kApplied, false, name, value};
  state->Write({&record, 1});
  return KvMachine::Open(std::move(state), {}).status();
}

TEST(StateFormatTest, TheFormatRisesNeverFallsAndSurvivesCrashesAndSnapshots) {
  MachineDriver driver;
  EXPECT_EQ(driver->format(), 1u);
  Raise(&driver, 2);
  Raise(&driver, 1);
  EXPECT_EQ(driver->format(), 2u);
  driver->Flush();
  driver.Crash();
  EXPECT_EQ(driver->format(), 2u);
  MachineDriver other;
  ASSERT_TRUE(other->Install(driver.CopyOfState()).ok());
  EXPECT_EQ(other->format(), 2u);
}

TEST(StateFormatTest, ANewerStateIsNoDamage) {
  for (const absl::Status& status : {
           OpenWithRecord(kFormatName, EncodeFormat(base::kNewestFormat + 1)),
           OpenWithRecord(kFormatName, EncodeFormat(2) + "more"),
           OpenWithRecord(kPositionName, EncodeAppliedRecord({.policy_bytes = 1}) + "12345678"),
       }) {
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_NE(status.message().find("A newer Datum"), std::string::npos) << status;
  }
  EXPECT_TRUE(absl::IsDataLoss(OpenWithRecord(kPositionName, "short")));
}

TEST(StateFormatTest, IdleDigestsShowThatMembersBeganWithDifferentStates) {
  const auto after_one_entry = [](int64_t first_revision) {
    MachineDriver driver;
    std::unique_ptr<Engine> state = driver.CopyOfState();
    const std::string position = EncodeAppliedRecord({.revision = first_revision});
    const WriteOperation record{Family::kApplied, false, kPositionName, position};
    state->Write({&record, 1});
    EXPECT_TRUE(driver->Install(std::move(state)).ok());
    ApplyEntry(&driver, raft::EntryKind::kLeaderStart, "");
    return std::pair(driver->state_hash(), driver->idle_digest());
  };
  EXPECT_EQ(after_one_entry(5), after_one_entry(5));
  EXPECT_EQ(after_one_entry(5).first, after_one_entry(6).first);
  EXPECT_NE(after_one_entry(5).second, after_one_entry(6).second);
}

TEST(StateFormatDeathTest, AnUnknownCommandEndsTheProcess) {
  MachineDriver driver;
  const std::string unknown(kUnknownField);
  EXPECT_DEATH(driver.ApplyBytes(unknown), "cannot apply entry 1: .* unknown field 15");
  // A new field beside a known command may change its meaning.
  InternalRaftRequest put;
  put.mutable_put()->set_key("a");
  EXPECT_DEATH(driver.ApplyBytes(put.SerializeAsString() + unknown), "unknown field 15");
  InternalRaftRequest not_handled;
  not_handled.mutable_lease_checkpoint();
  EXPECT_DEATH(driver.Apply(not_handled), "the command is unknown");
  EXPECT_DEATH(Raise(&driver, base::kNewestFormat + 1), "entry 1 of the log has format");
  const raft::Configuration one({raft::NodeId(1)});
  EXPECT_DEATH(ApplyEntry(&driver, raft::EntryKind::kConfiguration,
                          raft::EncodeConfigurationCommand(one, unknown)),
               "unknown field 15");
}

TEST(StateFormatTest, NothingThatAClientCouldSendEndsTheProcess) {
  MachineDriver driver;
  InternalRaftRequest put;
  ASSERT_TRUE(put.mutable_put()->ParseFromString(std::string(kUnknownField)));
  put.mutable_put()->set_key("a");
  EXPECT_TRUE(driver.Apply(put).status.ok());
  InternalRaftRequest alarm;
  alarm.mutable_alarm()->set_action(static_cast<etcdserverpb::AlarmRequest::AlarmAction>(3));
  EXPECT_EQ(ErrorOf(driver.Apply(alarm).status), Error::kUnknownRequest);
}

}  // namespace
}  // namespace store
