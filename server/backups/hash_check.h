// SPDX-License-Identifier: Apache-2.0
//
// hash_check.h: checks the SHA-256 at the end of a backup.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/sha256.h"

namespace server {

// True if the first `database_bytes` of the file are followed by their SHA-256. The file may be
// read-only. Errors: those of the disk.
absl::StatusOr<bool> HashIsRight(const std::string& path, uint64_t database_bytes);

// The same check for a stream of unknown length. Threads: one at a time.
class StreamHashCheck {
 public:
  void Add(std::string_view bytes);
  // True if the stream ends with the SHA-256 of all bytes before that.
  bool Finish() { return tail_ == hash_.Finish(); }

 private:
  base::Sha256 hash_;
  // The last bytes, which may be the hash.
  std::string tail_;
};

}  // namespace server
