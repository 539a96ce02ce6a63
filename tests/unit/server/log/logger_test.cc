// SPDX-License-Identifier: Apache-2.0

#include "server/log/logger.h"

#include <unistd.h>

#include <array>

#include "gtest/gtest.h"

namespace server {
namespace {

class AppLogTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(pipe(pipe_.data()), 0); }

  std::string ReadAll() {
    close(pipe_[1]);
    return ReadUntilClosed();
  }

  std::string ReadUntilClosed() {
    std::string all;
    std::array<char, 4096> some;
    for (ssize_t got = 0; (got = read(pipe_[0], some.data(), some.size())) > 0;) {
      all.append(some.data(), static_cast<size_t>(got));
    }
    close(pipe_[0]);
    return all;
  }

  std::unique_ptr<Logger> Start(size_t bytes_max = 1 << 20) const {
    std::vector<std::unique_ptr<LogOutput>> outputs;
    outputs.push_back(WriteLogTo(pipe_[1]));
    return std::make_unique<Logger>(LogFormat::kConsole, std::move(outputs), bytes_max);
  }

  static LogRecord RecordOf(const std::string& text) {
    return {.at = absl::UnixEpoch(), .caller = "a.cc:1", .text = text};
  }

  std::array<int, 2> pipe_{};
  const std::string begin_ = "1970-01-01T00:00:00.000000Z\tinfo\ta.cc:1\t";
};

TEST_F(AppLogTest, LinesArriveInOrder) {
  {
    const auto log = Start();
    log->Write(RecordOf("one"));
    log->Write(RecordOf("two"));
    EXPECT_TRUE(log->Drain(std::chrono::hours(1)));
    log->Write(RecordOf("three"));
  }
  EXPECT_EQ(ReadAll(), begin_ + "one\n" + begin_ + "two\n" + begin_ + "three\n");
}

// Writes far more than the pipe and the memory limit can hold. The reader starts after the last
// line.
TEST_F(AppLogTest, LoggingNeverBlocksAndDroppedLinesAreCounted) {
  const std::string line(1000, 'x');
  auto log = Start(10'000);
  for (int i = 0; i < 1000; ++i) log->Write(RecordOf(line));
  // The logger ends only after its last line, and more lines may follow the first report.
  std::thread closer([&] {
    log = nullptr;
    close(pipe_[1]);
  });
  const std::string all = ReadUntilClosed();
  closer.join();
  EXPECT_NE(all.find("log lines dropped"), std::string::npos);
  EXPECT_EQ(all.substr(0, begin_.size() + 1001), begin_ + line + "\n");
  EXPECT_LT(all.size(), 200'000u);
}

TEST_F(AppLogTest, AFloodOfOneLineIsCountedAndLeavesRoomForOthers) {
  {
    const auto log = Start();
    const google::LogMessageTime time;
    for (int i = 0; i < 10'000; ++i)
      log->send(google::GLOG_WARNING, "", "a.cc", 1, time, "flood", 5);
    log->send(google::GLOG_WARNING, "", "a.cc", 2, time, "other", 5);
  }
  const std::string all = ReadAll();
  EXPECT_NE(all.find("other"), std::string::npos);
  EXPECT_NE(all.find("of=a.cc:1 cause=\"too many lines of this kind\""), std::string::npos);
}

}  // namespace
}  // namespace server
