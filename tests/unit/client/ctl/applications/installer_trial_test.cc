// SPDX-License-Identifier: Apache-2.0
//
// The rules of a trial: when the program gets its values, and what it gets after each kind of end.

#include <cstdint>
#include <string>

#include "client/ctl/applications/installer.h"
#include "gtest/gtest.h"
#include "tests/unit/client/ctl/applications/sync_fixture.h"

namespace client {
namespace {

using datum::applications::Trial;

// The program has loaded revision 2, in which "a" and "b" are 1.
class InstallerTrialTest : public SyncFixture {
 protected:
  InstallerTrialTest() {
    wanted_.check = kCheck;
    wanted_.reload = kReload;
    wanted_.health = "! grep -h sick live/*";
    Write({{"a", "1"}, {"b", "1"}});
    EXPECT_EQ(RunOnce(), "");
    Loaded();
    Printed();
  }

  Trial TrialOf(int64_t rollout, const std::string& name, const std::string& value) const {
    Trial trial;
    trial.set_rollout(rollout);
    Trial::Change& change = *trial.add_changes();
    change.set_key("/p/" + name);
    change.set_value(value);
    if (keys_.datums.contains(change.key()))
      change.set_mod_revision(keys_.datums.at(change.key()).mod_revision());
    return trial;
  }
  // Returns the failure of the trial in the report.
  std::string Try(const Trial& trial) {
    installer_->SetTrial(trial);
    Take();
    EXPECT_EQ(report().rollout(), trial.rollout());
    EXPECT_EQ(report().tried_ms() > 0, report().trial_failure().empty());
    return report().trial_failure();
  }
  bool ChecksHealthAfter(int seconds) {
    now_ += std::chrono::seconds(seconds);
    return installer_->CheckHealth();
  }
  // The program fails its health check, and then the reload that ends the trial.
  void FailTrialAndReturn() {
    EXPECT_EQ(Try(TrialOf(1, "a", "sick")), "");
    Shell("touch down; rm loaded");
    EXPECT_TRUE(ChecksHealthAfter(1));
    installer_->LeaveTrial();
    Shell("rm down");
  }
};

TEST_F(InstallerTrialTest, AnAbortBringsTheGoodFilesBack) {
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  EXPECT_EQ(Live(), (Files{{"a", "2"}, {"b", "1"}}));
  installer_->SetTrial({});
  EXPECT_EQ(report().accepted_revision(), 0) << "the program still has the trial";
  EXPECT_EQ(Take(), "");
  EXPECT_EQ(report().tried_ms(), 0);
  EXPECT_EQ(Loaded(), "21,11,");
  EXPECT_EQ(Printed(), "Trying rollout 1\nReturned to revision 2\n");
}

TEST_F(InstallerTrialTest, ATrialCanDeleteAFile) {
  Trial trial = TrialOf(1, "a", "");
  trial.mutable_changes(0)->set_deleted(true);
  EXPECT_EQ(Try(trial), "");
  EXPECT_EQ(Live(), (Files{{"b", "1"}}));
}

TEST_F(InstallerTrialTest, AWrittenTrialStaysWithoutAnotherReload) {
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  Write({{"a", "2"}});
  Trial end;
  end.set_written_as(keys_.revision);
  installer_->SetTrial(end);
  // A limit of requests delays the new keys.
  installer_->LeaveEndedTrial();
  EXPECT_EQ(Take(), "");
  EXPECT_EQ(RunOnce(), "");
  EXPECT_EQ(Loaded(), "21,");
  EXPECT_EQ(Printed(), "Trying rollout 1\nSwitched to revision 3\n");
}

TEST_F(InstallerTrialTest, AnAbortedTrialEndsWithoutNewKeys) {
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  installer_->LeaveEndedTrial();
  EXPECT_EQ(Loaded(), "21,") << "it has not ended yet";
  installer_->SetTrial({});
  installer_->LeaveEndedTrial();
  EXPECT_EQ(Loaded(), "11,");
}

TEST_F(InstallerTrialTest, ADirectWriteOfItsKeyEndsATrial) {
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  EXPECT_EQ(WriteAndTake({{"a", "3"}}), "");
  EXPECT_EQ(report().tried_ms(), 0);
  EXPECT_EQ(Loaded(), "21,31,");
}

TEST_F(InstallerTrialTest, TheEndOfATrialBringsNoReplacedValueBack) {
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  EXPECT_EQ(WriteAndTake({{"b", "3"}}), "");
  installer_->LeaveTrial();
  EXPECT_EQ(Loaded(), "21,23,13,");
}

TEST_F(InstallerTrialTest, ATrialEndsAlthoughTheStoredKeysAreRefused) {
  EXPECT_NE(WriteAndTake({{"a", "typo"}}), "");
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  EXPECT_EQ(report().refusal(), "");
  installer_->SetTrial({});
  EXPECT_EQ(Take(), "--check has failed: exit code 1: typo");
  EXPECT_EQ(Loaded(), "21,11,");
}

TEST_F(InstallerTrialTest, ARefusedTrialIsNotTriedAgain) {
  EXPECT_EQ(Try(TrialOf(1, "a", "typo")), "--check has failed: exit code 1: typo");
  EXPECT_EQ(Loaded(), "");
  // Each new connection brings the trial again.
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(Try(TrialOf(2, "a", "bad")), "--reload has failed: exit code 1: bad");
  EXPECT_EQ(report().refusal(), "") << "the stored keys are good";
  EXPECT_EQ(Loaded(), "11,");
}

TEST_F(InstallerTrialTest, AnOldTroubleCountsOnlyAfterTheCheckHasPassed) {
  wanted_.health = "[ ! -e ill ]";
  Shell("touch ill");
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  for (const char* event : {"true", "rm ill", "touch ill"}) {
    EXPECT_EQ(report().trial_failure(), "");
    Shell(event);
    EXPECT_TRUE(ChecksHealthAfter(1));
  }
  EXPECT_NE(report().trial_failure(), "");
  installer_->LeaveTrial();
  EXPECT_EQ(Try(TrialOf(2, "a", "2")), "");
  EXPECT_TRUE(ChecksHealthAfter(1));
  EXPECT_NE(report().trial_failure(), "") << "the harm of a trial is no old trouble";
}

TEST_F(InstallerTrialTest, HealthIsCheckedEachSecondOfATrial) {
  EXPECT_FALSE(ChecksHealthAfter(5));
  wanted_.health = "[ ! -e ill ] || { echo no pool; exit 1; }";
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  for (const int tried_ms : {1000, 2000}) {
    EXPECT_FALSE(ChecksHealthAfter(0));
    EXPECT_TRUE(ChecksHealthAfter(1));
    EXPECT_EQ(report().tried_ms(), tried_ms);
  }
  Shell("touch ill");
  EXPECT_TRUE(ChecksHealthAfter(1));
  EXPECT_EQ(report().trial_failure(), "--health has failed: exit code 1: no pool");
  EXPECT_EQ(report().accepted_revision(), 0);
  installer_->LeaveTrial();
  EXPECT_EQ(report().accepted_revision(), 2);
  EXPECT_EQ(Loaded(), "21,11,");
}

TEST_F(InstallerTrialTest, ATrialThatEndsDuringItsCheckIsNotLoaded) {
  wanted_.check = "touch checked";
  installer_->SetTrial(TrialOf(1, "a", "new"));
  installer_->Take(keys_, [] { return std::filesystem::exists("checked"); });
  EXPECT_EQ(Loaded(), "");
  EXPECT_EQ(report().trial_failure(), "");
  EXPECT_EQ(Shell("grep -r new .live.datum || true"), "");
}

// The news may be that of its write.
TEST_F(InstallerTrialTest, ARunningTrialDoesNotFlipBackAtNews) {
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  Write({{"b", "3"}});
  installer_->Take(keys_, [] { return true; });
  EXPECT_EQ(Loaded(), "21,23,");
}

// The first rollout is written and the second begins, both between two reads.
TEST_F(InstallerTrialTest, ARefusedTrialFallsBackToTheRolloutBeforeIt) {
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  Write({{"a", "2"}});
  Trial next = TrialOf(2, "b", "bad");
  next.set_written_as(keys_.revision);
  EXPECT_NE(Try(next), "");
  EXPECT_EQ(Loaded(), "21,21,");
  EXPECT_NE(Printed().find("Refused rollout 2: --reload has failed"), std::string::npos);
}

TEST_F(InstallerTrialTest, AReloadThatSkipsAKnownRevisionLoadsATrial) {
  wanted_.reload = R"(if [ $DATUM_REVISION != $(cat known) ]; then echo $(cat live/*) >>loaded; fi
                      echo $DATUM_REVISION >known)";
  Shell("echo 2 >known");
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  EXPECT_EQ(Try(TrialOf(2, "a", "3")), "");
  installer_->LeaveTrial();
  EXPECT_EQ(Loaded(), "21,11,31,11,");
}

TEST_F(InstallerTrialTest, AFailedReturnIsRepeated) {
  FailTrialAndReturn();
  EXPECT_EQ(AwaitRetry(), 2);
  EXPECT_EQ(Take(), "");
  EXPECT_EQ(Loaded(), "11,");
}

TEST_F(InstallerTrialTest, AFailedReturnIsRepeatedIfTheStoredKeysAreRefused) {
  EXPECT_NE(WriteAndTake({{"a", "typo"}}), "");
  FailTrialAndReturn();
  EXPECT_EQ(AwaitRetry(), 2);
  EXPECT_NE(Take(), "");
  EXPECT_EQ(Loaded(), "11,");
}

TEST_F(InstallerTrialTest, AFailedReturnIsRepeatedIfThereAreNoKeys) {
  Delete("a");
  Delete("b");
  EXPECT_NE(Take(), "");
  FailTrialAndReturn();
  EXPECT_EQ(AwaitRetry(), 2);
  EXPECT_NE(Take(), "");
  EXPECT_EQ(Loaded(), "11,");
}

TEST_F(InstallerTrialTest, TheNextRunLeavesTheTrialOfAKilledOneWithoutACluster) {
  EXPECT_EQ(Try(TrialOf(1, "a", "2")), "");
  Shell("touch down");
  Start();
  EXPECT_EQ(Live(), (Files{{"a", "1"}, {"b", "1"}}));
  for (const int pause : {2, 4}) {
    EXPECT_EQ(AwaitRetry(), pause);
    installer_->LeaveTrial();
  }
  Shell("rm down");
  installer_->LeaveTrial();
  EXPECT_EQ(Loaded(), "21,") << "the pause has not ended";
  EXPECT_EQ(AwaitRetry(), 8);
  installer_->LeaveTrial();
  EXPECT_EQ(Loaded(), "11,");
}

}  // namespace
}  // namespace client
