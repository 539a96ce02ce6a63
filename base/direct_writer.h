// SPDX-License-Identifier: Apache-2.0
//
// direct_writer.h: writes whole blocks of a file past the page cache (O_DIRECT). For a large write
// that nobody reads soon, new pages of that cache cost several times as much CPU time.
//
// Threads: one at a time.
// Errors:  none. The caller writes in the usual way what this class has not written, and then gets
//          the file system's error, if there is one.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace base {

class DirectWriter {
 public:
  // Disks have sectors of up to this size.
  static constexpr size_t kBlockBytes = 4096;

  // Each Write opens the file, so that old files of a log hold no second descriptor.
  explicit DirectWriter(std::string path) : path_(std::move(path)) {}

  // Returns true if it has written all bytes. They are durable after a sync of the file. After one
  // failure, it does not try again. Requires: `offset` and the size are multiples of kBlockBytes.
  // Each thread that calls this keeps a buffer of 2 MiB.
  bool Write(uint64_t offset, std::string_view bytes);

 private:
  const std::string path_;
  bool has_failed_ = false;
};

}  // namespace base
