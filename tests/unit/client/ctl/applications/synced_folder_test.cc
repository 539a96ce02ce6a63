// SPDX-License-Identifier: Apache-2.0
//
// What readers and watchers of the folder see while an Installer changes it.

#include "client/ctl/applications/synced_folder.h"

#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <map>
#include <string>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/unit/client/ctl/applications/sync_fixture.h"

namespace client {
namespace {

// Like any user of inotify, it stays on what it has found behind the links.
class Inotify {
 public:
  Inotify() = default;
  ~Inotify() { close(queue_); }
  Inotify(const Inotify&) = delete;
  Inotify& operator=(const Inotify&) = delete;

  // Each of these events appears as `letter`.
  void Watch(const char* path, uint32_t events, char letter) {
    const int watch = inotify_add_watch(queue_, path, events);
    EXPECT_GE(watch, 0) << path;
    letters_[watch] = letter;
  }

  // Those since the last call, in their order.
  std::string Events() {
    std::string events;
    std::array<char, 4096> bytes{};
    for (ssize_t size = 0; (size = read(queue_, bytes.data(), bytes.size())) > 0;) {
      inotify_event event = {};
      for (size_t at = 0; at < static_cast<size_t>(size); at += sizeof(event) + event.len) {
        std::memcpy(&event, &bytes[at], sizeof(event));
        if ((event.mask & IN_IGNORED) == 0) events += letters_.at(event.wd);
      }
    }
    return events;
  }

 private:
  const int queue_ = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
  std::map<int, char> letters_;
};

class SyncedFolderTest : public SyncFixture {
 protected:
  SyncedFolderTest() { wanted_.check = kCheck; }
};

TEST_F(SyncedFolderTest, AReaderSeesWholeRevisions) {
  Write({{"a", "0"}, {"z", "0"}});
  EXPECT_EQ(RunOnce(), "");
  for (int i = 1; i <= 10; ++i) {
    const Files before = Live();
    const Files after = {{"a", absl::StrCat(i)}, {"z", absl::StrCat(i)}};
    const std::jthread reader([&](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
        std::error_code error;
        const Files seen = FilesIn(std::filesystem::canonical("live", error));
        ASSERT_TRUE(seen == before || seen == after) << testing::PrintToString(seen);
      }
    });
    EXPECT_EQ(WriteAndTake(after), "");
    EXPECT_EQ(Live(), after);
  }
  EXPECT_EQ(Shell("ls -d .live.datum/*-* | wc -l"), "2\n") << "old versions pile up";
}

// Traefik and others reload by themselves. They read through the link after each event.
TEST_F(SyncedFolderTest, AWatcherHearsOfEachSwitchAfterIt) {
  Write({{"a", "0"}, {"inner/a", "0"}});
  EXPECT_EQ(RunOnce(), "");
  Inotify changes;
  changes.Watch(".", IN_MOVED_TO, 'S');
  changes.Watch("live", IN_MODIFY, 'o');
  changes.Watch("live/inner", IN_MODIFY, 'i');
  // fsnotify gives up a folder that has moved, and viper ends if a file is deleted.
  Inotify ends;
  for (const char* path : {"live", "live/inner"}) ends.Watch(path, IN_MOVE_SELF | IN_DELETE, 'x');
  for (const char* next : {"1", "2", "3", "4", "5"}) {
    EXPECT_NE(WriteAndTake({{"a", "typo"}}), "");
    EXPECT_FALSE(absl::StrContains(changes.Events(), 'S')) << "the link has led to a refused file";
    const Files files = {{"a", next}, {"inner/a", next}};
    EXPECT_EQ(WriteAndTake(files), "");
    EXPECT_EQ(Live(), files);
    const std::string events = changes.Events();
    EXPECT_NE(events.find('o', events.rfind('S')), std::string::npos) << events;
    EXPECT_NE(events.find('i', events.rfind('S')), std::string::npos) << events;
  }
  EXPECT_EQ(ends.Events(), "");
}

// fsnotify drops the watch of a file that is renamed, under any of its names.
TEST_F(SyncedFolderTest, NoFileThatIsInUseIsRenamed) {
  Write({{"a", "good"}});
  EXPECT_EQ(RunOnce(), "");
  Inotify renames;
  renames.Watch("live/a", IN_MOVE_SELF, 'x');
  EXPECT_NE(WriteAndTake({{"a", "typo"}}), "");
  EXPECT_EQ(Shell("grep -r typo . || true"), "");
  EXPECT_EQ(WriteAndTake({{"a", "better"}}), "");
  EXPECT_EQ(renames.Events(), "");
}

TEST_F(SyncedFolderTest, ARefusedDeleteEndsNoWatcher) {
  wanted_.check = R"(test -f "$DATUM_DIR/a")";
  Write({{"a", "first"}, {"b", ""}});
  EXPECT_EQ(RunOnce(), "");
  Inotify deletes;
  deletes.Watch("live", IN_DELETE, 'x');
  // The watched folder is then the spare one.
  EXPECT_EQ(WriteAndTake({{"a", "second"}}), "");
  Delete("a");
  EXPECT_NE(RunOnce(), "");
  EXPECT_EQ(deletes.Events(), "");
  EXPECT_EQ(Live(), (Files{{"a", "second"}, {"b", ""}}));
}

TEST_F(SyncedFolderTest, NoFolderKeepsRefusedFilesOrLosesWhatTheCheckHasMade) {
  wanted_.check = R"(cd "$DATUM_DIR" && ! grep -r refused . && echo "$DATUM_DIR" >where &&
                     ln -s nowhere link && chmod 750 .)";
  // A name changes between a file and a folder while the folders take turns.
  for (const std::string name : {"a", "a", "a/b", "a/b", "a", "c"}) {
    SCOPED_TRACE(name);
    keys_.datums.clear();
    Write({{name, "good"}});
    EXPECT_EQ(RunOnce(), "");
    EXPECT_EQ(Shell("cd live; stat -c %a .; find . -type f | sort; cat \"$(cat where)\"/" + name),
              "750\n./" + name + "\n./where\ngood");
    Write({{name, "refused"}});
    EXPECT_NE(RunOnce(), "");
    EXPECT_EQ(Shell("grep -r refused . || true"), "")
        << "a program that has resolved the link reads it";
    EXPECT_LE(std::stoi(Shell("find .live.datum -type f | wc -l")), 4) << "two copies of two files";
  }
}

TEST_F(SyncedFolderTest, ADeletedFolderIsReplacedWithItsModeAndItsLock) {
  Shell("mkdir -m 710 live");
  Write({{"a", "0"}});
  EXPECT_EQ(RunOnce(), "");
  Shell("rm -r live .live.datum");
  EXPECT_EQ(WriteAndTake({{"a", "1"}}), "");
  EXPECT_EQ(Shell("stat -c %a live/..; cat live/a"), "710\n1");
  EXPECT_TRUE(
      absl::StrContains(SyncedFolder::Open("live").status().message(), "another `datumctl sync`"));
}

// Pollers and ETags compare whole seconds.
TEST_F(SyncedFolderTest, EachChangeIsDatedInALaterSecond) {
  time_t last = 0;
  for (int i = 0; i < 5; ++i) {
    Write({{"a", absl::StrCat(i)}});
    EXPECT_EQ(RunOnce(), "");
    struct stat file = {};
    ASSERT_EQ(stat("live/a", &file), 0);
    EXPECT_GT(file.st_mtime, last) << i;
    last = file.st_mtime;
  }
}

}  // namespace
}  // namespace client
