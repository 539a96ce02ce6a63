// SPDX-License-Identifier: Apache-2.0

#include "server/log/logger.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace server {
namespace {

constexpr base::Duration kPatience = std::chrono::seconds(1);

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
  Write({.level = LevelOf(severity),
         .at = absl::FromTimeT(time.timestamp()) + absl::Microseconds(time.usec()),
         .caller = absl::StrCat(base_filename, ":", line),
         .text = std::string(message, message_len)});
  if (severity == google::GLOG_FATAL) Drain(kPatience);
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

void Logger::Run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (waiting_.empty()) return;
    std::vector<LogLine> lines = std::exchange(waiting_, {});
    waiting_bytes_ = 0;
    if (dropped_ > 0) {
      const LogRecord record = {
          .level = LogLevel::kWarn,
          .at = lines.back().at,
          .caller = "logger.cc",
          .text = absl::StrCat("log lines dropped count=", std::exchange(dropped_, 0),
                               " cause=\"the log was not read fast enough\"")};
      lines.push_back({record.level, record.at, FormatLogLine(format_, record)});
    }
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
  return absl::OkStatus();
}

void FlushLog() {
  if (installed != nullptr) installed->Drain(kPatience);
}

}  // namespace server
