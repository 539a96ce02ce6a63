// SPDX-License-Identifier: Apache-2.0
//
// logger.h: writes the lines of glog without blocking the threads that log.
//
// The raft thread logs too. An etcd member wrote its log to a pipe that no process read. This
// blocked all its linearizable reads, but it still reported itself healthy (etcd-io/etcd#22214).
// Here lines above a memory limit are dropped and counted. Only a fatal line waits, for at most one
// second. Each place in the code has a limit too (log_throttle.h).
//
// Threads: any. The lines are written by a separate thread.

#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "base/time.h"
#include "glog/logging.h"
#include "server/config/log_settings.h"
#include "server/log/log_line.h"
#include "server/log/log_output.h"
#include "server/log/log_throttle.h"

namespace server {

class Logger final : public google::LogSink {
 public:
  Logger(LogFormat format, std::vector<std::unique_ptr<LogOutput>> outputs,
         size_t bytes_max = 1 << 20);
  // Writes all waiting lines first, which may block.
  ~Logger() override;

  void send(google::LogSeverity severity, const char* full_filename, const char* base_filename,
            int line, const google::LogMessageTime& time, const char* message,
            size_t message_len) override;
  using google::LogSink::send;

  // Does not block.
  void Write(const LogRecord& record);
  // Writes a line that is complete, without newline. Does not block.
  void WriteLine(LogLine line);
  // Waits until all lines are written. Returns false if that takes longer than `within`.
  bool Drain(base::Duration within);

 private:
  void Run();
  // Returns false if the line is one too many from its place in the code.
  bool Admits(const std::string& caller, size_t bytes);
  // Appends lines about the lines that were lost. Requires: mutex_ is held.
  void ReportLosses(std::vector<LogLine>* lines);

  const LogFormat format_;
  const std::vector<std::unique_ptr<LogOutput>> outputs_;
  const size_t bytes_max_;
  const base::SystemClock clock_;
  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  std::vector<LogLine> waiting_;
  size_t waiting_bytes_ = 0;
  uint64_t dropped_ = 0;
  LogThrottle throttle_;
  base::TimePoint report_due_ = base::kForever;
  bool writing_ = false;
  bool stopping_ = false;
  std::thread thread_;
};

// From now on, all lines of glog and protobuf go through a Logger. Errors: InvalidArgument if an
// output cannot be opened.
absl::Status StartLogger(const LogSettings& settings);
// Waits until all lines are written, for at most one second.
void FlushLog();
// Flushes the log, and writes a line to stderr unless that is full for a second.
void SayOnStderr(const std::string& text);

}  // namespace server
