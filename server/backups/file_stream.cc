// SPDX-License-Identifier: Apache-2.0

#include "server/backups/file_stream.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <memory>
#include <utility>

#include "base/status.h"

namespace server {

absl::Status StreamFile(const std::string& path, const base::BytesSink& sink) {
  constexpr size_t kReadBytes = 1 << 20;
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "re"), std::fclose);
  if (file == nullptr) return absl::ErrnoToStatus(errno, "open " + path);
  std::string piece(kReadBytes, '\0');
  while (std::feof(file.get()) == 0) {
    const size_t got = std::fread(piece.data(), 1, piece.size(), file.get());
    if (std::ferror(file.get()) != 0) return absl::ErrnoToStatus(errno, "read " + path);
    RETURN_IF_ERROR(sink({piece.data(), got}));
  }
  return absl::OkStatus();
}

base::BytesSink DescriptorSink(int descriptor, std::string name) {
  return [descriptor, name = std::move(name)](std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t written = write(descriptor, bytes.data(), bytes.size());
      if (written >= 0) {
        bytes.remove_prefix(written);
      } else if (errno == EAGAIN) {
        // The parent process may have made the pipe non-blocking.
        pollfd room = {.fd = descriptor, .events = POLLOUT};
        poll(&room, 1, -1);
      } else if (errno != EINTR) {
        return absl::ErrnoToStatus(errno, "write " + name);
      }
    }
    return absl::OkStatus();
  };
}

}  // namespace server
