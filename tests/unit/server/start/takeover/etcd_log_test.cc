// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/etcd_log.h"

#include <string>

#include "gmock/gmock.h"
#include "tests/unit/server/start/takeover/etcd_files.h"

namespace server {
namespace {

using testing::HasSubstr;

// The first letters of the entries after `index`, or the error.
std::string Read(const EtcdFiles& files, uint64_t index = 0) {
  const absl::StatusOr<EtcdLog> log = EtcdLog::Open(files.WriteLog());
  if (!log.ok()) return log.status().ToString();
  std::string letters;
  const absl::Status read = log->ForEachAfter(index, [&](const datum::etcd_log::Entry& entry) {
    letters += entry.data().front();
    return absl::OkStatus();
  });
  return read.ok() ? letters : read.ToString();
}

// Entries "a", "b" and "c" of 2,000 bytes, each with its hard state, and the zeros that follow.
EtcdFiles ThreeWrites() {
  EtcdFiles files;
  for (const int index : {1, 2, 3}) {
    files.Entry(1, index, std::string(2000, static_cast<char>('a' + index - 1)));
    files.Commit(index);
  }
  files.logs[0].second.append(4096, '\0');
  return files;
}

void ZeroSectorOf(const std::string& text, std::string* log) {
  log->replace((log->find(text) / 512 + 1) * 512, 512, 512, '\0');
}

TEST(EtcdLogTest, AnEntryReplacesThoseFromItsIndexOnAlsoInEarlierFiles) {
  EtcdFiles files;
  for (const int index : {1, 2, 3, 4}) files.Entry(1, index, "old");
  files.BeginFile(5);
  files.Entry(2, 2, "x");
  files.Entry(2, 3, "y");
  files.Entry(2, 3, "z");
  EXPECT_EQ(Read(files), "oxz");
  EXPECT_EQ(Read(files, 2), "z");
  EXPECT_EQ(EtcdLog::Open(files.WriteLog())->last(), (EtcdPosition{2, 3}));
}

TEST(EtcdLogTest, ASnapshotFromTheLeaderCountsOnlyWithItsCommit) {
  EtcdFiles files;
  files.Entry(1, 1, "a");
  files.Snapshot(3, 20);
  EXPECT_EQ(EtcdLog::Open(files.WriteLog())->last(), (EtcdPosition{1, 1}));
  files.Commit(20);
  EXPECT_EQ(EtcdLog::Open(files.WriteLog())->last(), (EtcdPosition{3, 20}));
  EXPECT_THAT(Read(files), HasSubstr("entry 2 is missing"));
  files.Entry(3, 21, "b");
  EXPECT_EQ(Read(files, 20), "b");
  EXPECT_THAT(Read(files, 1), HasSubstr("entry 2 is missing"));
}

TEST(EtcdLogTest, ATornLastWriteIsDropped) {
  EtcdFiles files = ThreeWrites();
  std::string& log = files.logs[0].second;
  const size_t last = log.find("ccc");
  ZeroSectorOf("ccc", &log);
  EXPECT_EQ(Read(files), "ab");
  for (size_t size = last + 100; size > last - 20; --size) {
    log.resize(size);
    ASSERT_EQ(Read(files), "ab") << size;
  }
}

TEST(EtcdLogTest, ZerosBeforeASyncedWriteAreDamage) {
  EtcdFiles files = ThreeWrites();
  ZeroSectorOf("aaa", &files.logs[0].second);
  EXPECT_THAT(Read(files), HasSubstr("is damaged"));
}

TEST(EtcdLogTest, OnlyTheLastFileCanBeTorn) {
  EtcdFiles files = ThreeWrites();
  ZeroSectorOf("ccc", &files.logs[0].second);
  files.BeginFile(4);
  EXPECT_THAT(Read(files), HasSubstr("is damaged"));
}

TEST(EtcdLogTest, AMissingFileOrEndOfAFileIsDamage) {
  for (const bool whole_file : {true, false}) {
    EtcdFiles files;
    files.BeginFile(1);
    const size_t size = files.logs[1].second.size();
    files.Entry(1, 1, "a");
    files.BeginFile(2);
    files.logs[1].second.resize(size);
    if (whole_file) files.logs.erase(files.logs.begin() + 1);
    EXPECT_THAT(Read(files), HasSubstr("is damaged"));
  }
}

TEST(EtcdLogTest, NoFlippedBitChangesTheEntriesUnnoticed) {
  EtcdFiles files;
  for (const int index : {1, 2, 3}) {
    files.Entry(1, index, std::string(1, static_cast<char>('a' + index - 1)));
    files.Commit(index);
  }
  std::string& log = files.logs[0].second;
  // Damage in the last two writes can look like a crash.
  const size_t end = log.find('a') + 1;
  log.append(1024, '\0');
  for (size_t bit = 0; bit < 8 * end; ++bit) {
    const char before = log[bit / 8];
    log[bit / 8] = static_cast<char>(before ^ (1 << bit % 8));
    ASSERT_THAT(Read(files), testing::AnyOf("abc", HasSubstr("is damaged"))) << bit;
    log[bit / 8] = before;
  }
}

}  // namespace
}  // namespace server
