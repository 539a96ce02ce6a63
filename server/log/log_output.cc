// SPDX-License-Identifier: Apache-2.0

#include "server/log/log_output.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "server/log/log_file.h"

namespace server {
namespace {

constexpr char kJournalSocket[] = "/run/systemd/journal/socket";

class ToDescriptor final : public LogOutput {
 public:
  explicit ToDescriptor(int descriptor) : descriptor_(descriptor) {}
  void Write(const std::vector<LogLine>& lines) override { WriteAll(descriptor_, TextOf(lines)); }

 private:
  const int descriptor_;
};

// Speaks the native protocol of systemd's journal: one datagram per line.
class ToJournal final : public LogOutput {
 public:
  static absl::StatusOr<std::unique_ptr<LogOutput>> Open() {
    const int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    sockaddr_un address = {};
    address.sun_family = AF_UNIX;
    std::copy(std::begin(kJournalSocket), std::end(kJournalSocket), address.sun_path);
    if (connect(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
      const int reason = errno;
      close(descriptor);
      return absl::InvalidArgumentError(
          absl::StrCat("--log-outputs: systemd/journal: ", kJournalSocket, ": ", strerror(reason)));
    }
    return std::unique_ptr<LogOutput>(new ToJournal(descriptor));
  }
  ~ToJournal() override { close(descriptor_); }

  void Write(const std::vector<LogLine>& lines) override {
    for (const LogLine& line : lines) {
      std::string text = line.text;
      // A newline would end the field.
      std::replace(text.begin(), text.end(), '\n', ' ');
      const std::string datagram = absl::StrCat(
          "SYSLOG_IDENTIFIER=datum\nPRIORITY=", PriorityOf(line.level), "\nMESSAGE=", text, "\n");
      send(descriptor_, datagram.data(), datagram.size(), MSG_NOSIGNAL);
    }
  }

 private:
  explicit ToJournal(int descriptor) : descriptor_(descriptor) {}

  // The numbers of syslog(3).
  static int PriorityOf(LogLevel level) {
    switch (level) {
      case LogLevel::kInfo:
        return 6;
      case LogLevel::kWarn:
        return 4;
      case LogLevel::kError:
        return 3;
      case LogLevel::kFatal:
        break;
    }
    return 2;
  }

  const int descriptor_;
};

}  // namespace

void WriteAll(int descriptor, const std::string& text) {
  size_t written = 0;
  while (written < text.size()) {
    const ssize_t some = write(descriptor, text.data() + written, text.size() - written);
    if (some < 0 && errno != EINTR) return;
    if (some > 0) written += static_cast<size_t>(some);
  }
}

std::string TextOf(const std::vector<LogLine>& lines) {
  std::string text;
  for (const LogLine& line : lines) absl::StrAppend(&text, line.text, "\n");
  return text;
}

std::unique_ptr<LogOutput> WriteLogTo(int descriptor) {
  return std::make_unique<ToDescriptor>(descriptor);
}

absl::StatusOr<std::vector<std::unique_ptr<LogOutput>>> OpenLogOutputs(
    const LogSettings& settings) {
  std::vector<std::unique_ptr<LogOutput>> outputs;
  // As in etcd, /dev/null silences the other outputs too.
  if (std::count(settings.outputs.begin(), settings.outputs.end(), "/dev/null") > 0) return outputs;
  for (const std::string& name : settings.outputs) {
    if (name == "default" || name == "stderr") {
      outputs.push_back(WriteLogTo(STDERR_FILENO));
    } else if (name == "stdout") {
      outputs.push_back(WriteLogTo(STDOUT_FILENO));
    } else if (name == "systemd/journal") {
      ASSIGN_OR_RETURN(outputs.emplace_back(), ToJournal::Open());
    } else {
      ASSIGN_OR_RETURN(outputs.emplace_back(),
                       LogFile::Open(name, settings.rotate ? &settings.rotation : nullptr));
    }
  }
  return outputs;
}

}  // namespace server
