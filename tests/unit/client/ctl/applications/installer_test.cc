// SPDX-License-Identifier: Apache-2.0
//
// The rules of the check and of the reload, for stored keys.

#include "client/ctl/applications/installer.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "client/ctl/files/child.h"
#include "gtest/gtest.h"
#include "tests/unit/client/ctl/applications/sync_fixture.h"

namespace client {
namespace {

class InstallerTest : public SyncFixture {
 protected:
  InstallerTest() {
    wanted_.check = kCheck;
    wanted_.reload = kReload;
  }

  // The program has loaded these files.
  void StartWith(const Files& files) {
    Write(files);
    EXPECT_EQ(RunOnce(), "");
    Loaded();
    Printed();
  }
};

TEST_F(InstallerTest, TheCheckRunsBeforeTheSwitchAndTheReloadAfterIt) {
  StartWith({{"a", "old"}});
  const std::string note = R"( $DATUM_REVISION $(cat "$DATUM_DIR/a") $(cat live/a) >>loaded)";
  wanted_.check = "echo check" + note;
  wanted_.reload = "echo reload" + note;
  EXPECT_EQ(WriteAndTake({{"a", "new"}}), "");
  EXPECT_EQ(Loaded(), "check 3 new old,reload 3 new new,");
  EXPECT_EQ(Printed(), "Switched to revision 3\n");

  EXPECT_EQ(WriteAndTake({{"a", "new"}}), "");
  EXPECT_EQ(RunOnce(), "");
  EXPECT_EQ(Loaded(), "") << "the files have not changed";
}

TEST_F(InstallerTest, AFailedCheckIsRepeatedAfterGrowingPauses) {
  StartWith({{"a", "old"}});
  wanted_.check = "echo check >>loaded; [ -e ready ] || { echo too early; exit 3; }";
  EXPECT_EQ(WriteAndTake({{"a", "new"}}), "--check has failed: exit code 3: too early");
  EXPECT_EQ(Printed(), "Refused revision 3: --check has failed: exit code 3: too early\n");
  EXPECT_EQ(report().accepted_revision(), 2);
  EXPECT_NE(Take(), "");
  EXPECT_EQ(Loaded(), "check,") << "a new connection is no reason for a retry";
  for (const int pause : {2, 4, 8, 16, 32, 64, 128, 256, 300, 300}) {
    EXPECT_EQ(AwaitRetry(), pause);
    EXPECT_NE(Take(), "");
  }
  EXPECT_EQ(Live(), (Files{{"a", "old"}}));
  Shell("touch ready; rm loaded");
  AwaitRetry();
  EXPECT_EQ(Take(), "");
  EXPECT_EQ(Loaded(), "check,new,");
  EXPECT_EQ(AwaitRetry(), 0);
}

TEST_F(InstallerTest, FilesThatOnlyTheReloadRefusesAreNotTriedAgain) {
  StartWith({{"a", "old"}});
  EXPECT_EQ(WriteAndTake({{"a", "bad"}}), "--reload has failed: exit code 1: bad");
  EXPECT_EQ(AwaitRetry(), 0);
  EXPECT_NE(Take(), "");
  EXPECT_EQ(Loaded(), "old,");
  EXPECT_EQ(Live(), (Files{{"a", "old"}}));
}

TEST_F(InstallerTest, FilesAreTriedAgainIfTheProgramIsDown) {
  StartWith({{"a", "old"}});
  Shell("touch down");
  EXPECT_NE(WriteAndTake({{"a", "new"}}), "");
  EXPECT_EQ(Live(), (Files{{"a", "old"}}));
  Shell("rm down");
  EXPECT_EQ(AwaitRetry(), 2);
  EXPECT_EQ(Take(), "");
  EXPECT_EQ(Loaded(), "old,new,");
}

TEST_F(InstallerTest, TheFirstFilesStayForAProgramThatNeedsThemToStart) {
  Shell("touch down");
  Write({{"a", "first"}});
  EXPECT_NE(RunOnce(), "");
  EXPECT_EQ(Live(), (Files{{"a", "first"}}));
  EXPECT_FALSE(report().tries());
  Shell("rm down");
  EXPECT_EQ(AwaitRetry(), 2);
  EXPECT_EQ(Take(), "");
  EXPECT_EQ(Loaded(), "first,");
  EXPECT_TRUE(report().tries());
}

TEST_F(InstallerTest, AnEmptyPrefixIsRefused) {
  EXPECT_EQ(RunOnce(), R"(no key has the prefix "/p/")");
  EXPECT_FALSE(installer_->NoteKeys(keys_));
  EXPECT_EQ(WriteAndTake({{"a", "1"}}), "");
  Delete("a");
  EXPECT_EQ(RunOnce(), R"(no key has the prefix "/p/")");
  EXPECT_EQ(Live(), (Files{{"a", "1"}}));
  EXPECT_TRUE(installer_->NoteKeys(keys_)) << "the files show that there were keys";
  EXPECT_TRUE(report().had_keys());
}

TEST_F(InstallerTest, AKeyThatCannotBeAFileIsLeftOutWithOneWarning) {
  StartWith({{"a", "1"}});
  EXPECT_EQ(WriteAndTake({{"../escape", ""}}), "");
  EXPECT_EQ(WriteAndTake({{"a", "2"}}), "");
  EXPECT_EQ(Printed(),
            "Warning: no file can have the name of 1 key (\"/p/../escape\")\n"
            "Switched to revision 4\n");
  EXPECT_EQ(Shell("find . -name escape"), "");
}

TEST_F(InstallerTest, AChangeThatSomebodyHasAlreadyMadeInTheFolderIsLoaded) {
  StartWith({{"a", "1"}});
  // As 0.3 has left the folder.
  Shell("rm .live.datum/*.digest");
  EXPECT_EQ(RunOnce(), "");
  EXPECT_EQ(Loaded(), "");
  const auto loaded_by_two_runs = [&] {
    EXPECT_EQ(RunOnce(), "");
    EXPECT_EQ(RunOnce(), "");
    return Loaded();
  };
  Shell("printf 2 >live/a");
  Write({{"a", "2"}});
  EXPECT_EQ(loaded_by_two_runs(), "2,");
  Shell("printf 3 >live/b");
  Write({{"b", "3"}});
  EXPECT_EQ(loaded_by_two_runs(), "23,");
  Shell("rm live/a");
  Delete("a");
  EXPECT_EQ(loaded_by_two_runs(), "3,");
}

TEST_F(InstallerTest, ItFallsBackToTheGoodFilesWithoutEdits) {
  StartWith({{"a", "1"}, {"b", "1"}});
  for (const char* edit : {"printf draft >live/b", "printf draft >live/c", "rm live/b"}) {
    Shell(edit);
    EXPECT_NE(WriteAndTake({{"a", absl::StrCat("bad", keys_.revision)}}), "");
    EXPECT_EQ(Loaded(), "11,") << edit;
  }
}

TEST_F(InstallerTest, ItFallsBackWithWhatAnOwedReloadHasWritten) {
  wanted_.reload = "";
  StartWith({{"a", "1"}});
  EXPECT_EQ(WriteAndTake({{"a", "2"}}), "");
  wanted_.reload = "! grep bad live/a && { [ -e ran ] || touch ran live/made; }";
  EXPECT_EQ(RunOnce(), "");
  EXPECT_NE(WriteAndTake({{"a", "bad"}}), "");
  EXPECT_EQ(Live(), (Files{{"a", "2"}, {"made", ""}}));
}

TEST_F(InstallerTest, ItAcceptsNoFilesThatTheProgramHasNotLoaded) {
  wanted_.reload = "";
  StartWith({{"a", "1"}});
  EXPECT_EQ(WriteAndTake({{"a", "2"}}), "");
  wanted_.reload = "cat live/a >>loaded; [ ! -e down ]";
  EXPECT_EQ(RunOnce(), "");
  EXPECT_EQ(Loaded(), "2") << "a run without the flag has left this reload";
  Shell("touch down");
  for (const char* value : {"3", "2"}) {
    Write({{"a", value}});
    EXPECT_EQ(RunOnce(), "--reload has failed: exit code 1");
  }
  EXPECT_EQ(Loaded(), "322");
  Shell("rm down");
  EXPECT_EQ(RunOnce(), "");
  EXPECT_EQ(RunOnce(), "");
  EXPECT_EQ(Loaded(), "2");
}

TEST_F(InstallerTest, ARefusalOfTheReloadOutlastsARestart) {
  StartWith({{"a", "good"}});
  EXPECT_NE(WriteAndTake({{"a", "bad"}}), "");
  wanted_.reload = "";
  EXPECT_EQ(RunOnce(), "a reload has refused these files. A run with --reload tries again");
  EXPECT_EQ(Live(), (Files{{"a", "good"}}));
  wanted_.reload = "true";
  EXPECT_EQ(RunOnce(), "");
  EXPECT_EQ(Live(), (Files{{"a", "bad"}}));
}

TEST_F(InstallerTest, NoReloadIsRepeatedBesideThatOfAKilledRun) {
  StartWith({{"a", "old"}});
  Shell("touch down");
  EXPECT_NE(WriteAndTake({{"a", "new"}}), "");
  Shell("rm down");
  Start();
  {
    const ChildGuard of_killed_run(folder_->versions(), absl::Minutes(2));
    EXPECT_TRUE(installer_->AwaitKilledRun([] { return true; }));
    EXPECT_EQ(AwaitRetry(), 2);
    installer_->LeaveTrial();
    EXPECT_EQ(Loaded(), "");
  }
  EXPECT_FALSE(installer_->AwaitKilledRun([] { return true; }));
  installer_->LeaveTrial();
  EXPECT_EQ(Loaded(), "old,");
}

// A rollout tries each program, and takes the part of a name before the @ for the program.
TEST_F(InstallerTest, OtherCommandsMakeAnotherProgramWithoutAName) {
  const auto program = [&](const char* reload) {
    wanted_.reload = reload;
    Start();
    return report().name().substr(0, report().name().find('@'));
  };
  EXPECT_EQ(program("one"), "sync");
  wanted_.health = "true";
  EXPECT_EQ(program("one"), program("one"));
  EXPECT_NE(program("one"), program("other"));
}

}  // namespace
}  // namespace client
