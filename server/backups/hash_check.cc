// SPDX-License-Identifier: Apache-2.0

#include "server/backups/hash_check.h"

#include <algorithm>

#include "base/sha256.h"
#include "base/status.h"
#include "server/backups/file_stream.h"

namespace server {

absl::StatusOr<bool> HashIsRight(const std::string& path, uint64_t database_bytes) {
  base::Sha256 hash;
  std::string stated;
  RETURN_IF_ERROR(StreamFile(path, [&](std::string_view bytes) {
    const size_t hashed = std::min<uint64_t>(bytes.size(), database_bytes);
    hash.Add(bytes.substr(0, hashed));
    database_bytes -= hashed;
    stated += bytes.substr(hashed, base::kSha256Bytes - stated.size());
    return absl::OkStatus();
  }));
  return stated == hash.Finish();
}

void StreamHashCheck::Add(std::string_view bytes) {
  const size_t all = tail_.size() + bytes.size();
  const size_t hashed = all - std::min(all, base::kSha256Bytes);
  const size_t of_tail = std::min(hashed, tail_.size());
  hash_.Add({tail_.data(), of_tail});
  hash_.Add(bytes.substr(0, hashed - of_tail));
  tail_.erase(0, of_tail).append(bytes.substr(hashed - of_tail));
}

}  // namespace server
