// SPDX-License-Identifier: Apache-2.0
//
// log_file.h: a log file. With rotation, a full file is renamed and a new one is begun.
//
// datum.log becomes datum-2026-12-17T14-55-07.382.log, with the time of its last line, and with .gz
// at its end if it is compressed. These are the names that etcd gives.
//
// Threads: one. It compresses old files on a thread of its own.

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "server/log/log_output.h"

namespace server {

class LogFile final : public LogOutput {
 public:
  // Continues an existing file. `rotation`: null means that the file grows without limit.
  // Errors: InvalidArgument if the file cannot be opened.
  static absl::StatusOr<std::unique_ptr<LogOutput>> Open(const std::string& path,
                                                         const LogRotation* rotation);
  // Waits for the file that is being compressed.
  ~LogFile() override;

  void Write(const std::vector<LogLine>& lines) override;

 private:
  LogFile(std::string path, int descriptor, uint64_t bytes, const LogRotation* rotation);

  void Rotate(absl::Time now);
  // Deletes old files that are too many or too old, and compresses the others.
  void TidyUp(absl::Time now);

  const std::string path_;
  int descriptor_;
  uint64_t bytes_;
  const std::optional<LogRotation> rotation_;
  std::thread compressor_;
};

}  // namespace server
