// SPDX-License-Identifier: Apache-2.0

#include "server/log/logger.h"

#include <poll.h>
#include <unistd.h>

#include <climits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/calendar.h"
#include "base/log_values.h"
#include "base/status.h"
#include "google/protobuf/stubs/logging.h"

namespace server {
namespace {

constexpr base::Duration kPatience = std::chrono::seconds(1);

constexpr base::Duration kReportPause = std::chrono::seconds(1);
constexpr unsigned kStackTraceSeconds = 10;

Logger* installed = nullptr;

LogLevel LevelOf(google::LogSeverity severity) {
  switch (severity) {
    case google::GLOG_INFO:
      return LogLevel::kInfo;
    case google::GLOG_WARNING:
      return LogLevel::kWarn;
    case google::GLOG_ERROR:
      return LogLevel::kError;
    default:
      return LogLevel::kFatal;
  }
}

// By default protobuf writes to stderr, on the thread that parses a request.
void LogForProtobuf(google::protobuf::LogLevel level, const char* file, int line,
                    const std::string& message) {
  LOG_IF(FATAL, level == google::protobuf::LOGLEVEL_FATAL)
      << "protobuf failed place=" << file << ":" << line << " error=" << base::Quoted(message);
  LOG_EVERY_T(WARNING, 1) << "protobuf complains error=" << base::Quoted(message);
}

}  // namespace

Logger::Logger(LogFormat format, std::vector<std::unique_ptr<LogOutput>> outputs, size_t bytes_max)
    : format_(format),
      outputs_(std::move(outputs)),
      bytes_max_(bytes_max),
      thread_([this] { Run(); }) {}

Logger::~Logger() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void Logger::send(google::LogSeverity severity, const char*, const char* base_filename, int line,
                  const google::LogMessageTime& time, const char* message, size_t message_len) {
  std::string caller = absl::StrCat(base_filename, ":", line);
  // At the level debug, the operator wants every line.
  const bool is_wanted = severity == google::GLOG_FATAL || VLOG_IS_ON(1);
  if (!is_wanted && !Admits(caller, message_len)) return;
  Write({.level = LevelOf(severity),
         .at = absl::FromTimeT(time.timestamp()) + absl::Microseconds(time.usec()),
         .caller = std::move(caller),
         .text = std::string(message, message_len)});
  if (severity != google::GLOG_FATAL) return;
  Drain(kPatience);
  // glog now writes a stack trace to stderr by itself. If that blocks, SIGALRM ends the process.
  alarm(kStackTraceSeconds);
}

bool Logger::Admits(const std::string& caller, size_t bytes) {
  const base::TimePoint now = clock_.Now();
  std::lock_guard lock(mutex_);
  if (throttle_.Admits(caller, bytes, now)) return true;
  if (report_due_ == base::kForever) {
    report_due_ = now + kReportPause;
    changed_.notify_all();
  }
  return false;
}

void Logger::Write(const LogRecord& record) {
  WriteLine({record.level, record.at, FormatLogLine(format_, record)});
}

void Logger::WriteLine(LogLine line) {
  {
    std::lock_guard lock(mutex_);
    if (waiting_bytes_ + line.text.size() >= bytes_max_) {
      ++dropped_;
      return;
    }
    waiting_bytes_ += line.text.size() + 1;
    waiting_.push_back(std::move(line));
  }
  changed_.notify_all();
}

bool Logger::Drain(base::Duration within) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, within, [this] { return waiting_.empty() && !writing_; });
}

void Logger::ReportLosses(std::vector<LogLine>* lines) {
  const auto report = [&](const std::string& text) {
    const LogRecord record = {.level = LogLevel::kWarn,
                              .at = absl::FromUnixMillis(base::CalendarMs()),
                              .caller = "logger.cc",
                              .text = text};
    lines->push_back({record.level, record.at, FormatLogLine(format_, record)});
  };
  if (dropped_ > 0) {
    report(absl::StrCat("log lines dropped count=", std::exchange(dropped_, 0),
                        " cause=\"the log was not read fast enough\""));
  }
  if (!stopping_ && clock_.Now() < report_due_) return;
  report_due_ = base::kForever;
  for (const auto& [caller, count] : throttle_.TakeLeftOut()) {
    report(absl::StrCat("log lines dropped count=", count, " of=", caller,
                        " cause=\"too many lines of this kind\""));
  }
}

void Logger::Run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    const auto has_work = [this] { return stopping_ || !waiting_.empty(); };
    changed_.wait(lock, [&] { return has_work() || throttle_.has_left_out(); });
    if (!has_work()) changed_.wait_for(lock, kReportPause, has_work);
    std::vector<LogLine> lines = std::exchange(waiting_, {});
    waiting_bytes_ = 0;
    ReportLosses(&lines);
    if (lines.empty() && stopping_) return;
    writing_ = true;
    lock.unlock();
    for (const auto& output : outputs_) output->Write(lines);
    lock.lock();
    writing_ = false;
    changed_.notify_all();
  }
}

absl::Status StartLogger(const LogSettings& settings) {
  ASSIGN_OR_RETURN(auto outputs, OpenLogOutputs(settings));
  installed = new Logger(settings.format == "json" ? LogFormat::kJson : LogFormat::kConsole,
                         std::move(outputs));
  for (int severity = google::GLOG_INFO; severity < google::NUM_SEVERITIES; ++severity) {
    google::SetLogDestination(severity, "");
  }
  google::AddLogSink(installed);
  google::protobuf::SetLogHandler(LogForProtobuf);
  return absl::OkStatus();
}

void FlushLog() {
  if (installed != nullptr) installed->Drain(kPatience);
}

void SayOnStderr(const std::string& text) {
  FlushLog();
  pollfd error_output = {.fd = STDERR_FILENO, .events = POLLOUT};
  if (poll(&error_output, 1, static_cast<int>(kPatience / std::chrono::milliseconds(1))) <= 0)
    return;
  // A pipe that is ready takes this much without blocking.
  WriteAll(STDERR_FILENO, text.substr(0, PIPE_BUF - 1) + "\n");
}

}  // namespace server
