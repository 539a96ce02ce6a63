// SPDX-License-Identifier: Apache-2.0

#include "base/direct_writer.h"

#include <fcntl.h>
#include <unistd.h>

namespace base {

std::string DirectWriter::BufferFor(uint64_t offset, size_t bytes) {
  std::string buffer;
  buffer.reserve(kBlockBytes + bytes);
  buffer.resize((offset - reinterpret_cast<uintptr_t>(buffer.data())) % kBlockBytes);
  return buffer;
}

bool DirectWriter::Write(uint64_t offset, std::string_view bytes) {
  if (has_failed_) return false;
  const int descriptor = open(path_.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC);
  has_failed_ = descriptor < 0 || pwrite(descriptor, bytes.data(), bytes.size(),
                                         static_cast<off_t>(offset)) != std::ssize(bytes);
  if (descriptor >= 0) close(descriptor);
  return !has_failed_;
}

}  // namespace base
