// SPDX-License-Identifier: Apache-2.0

#include "server/backups/hash_check.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>

#include "base/sha256.h"
#include "base/status.h"

namespace server {

absl::StatusOr<bool> HashIsRight(const std::string& path, uint64_t database_bytes) {
  constexpr uint64_t kReadBytes = 1 << 20;
  // base::FileSystem would open it for writing.
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "re"), std::fclose);
  if (file == nullptr) return absl::ErrnoToStatus(errno, "open " + path);
  const auto read = [&](size_t wanted) -> absl::StatusOr<std::string> {
    std::string bytes(wanted, '\0');
    bytes.resize(std::fread(bytes.data(), 1, wanted, file.get()));
    if (std::ferror(file.get()) != 0) return absl::ErrnoToStatus(errno, "read " + path);
    return bytes;
  };
  base::Sha256 hash;
  for (uint64_t at = 0; at < database_bytes; at += kReadBytes) {
    ASSIGN_OR_RETURN(const std::string bytes, read(std::min(kReadBytes, database_bytes - at)));
    hash.Add(bytes);
  }
  ASSIGN_OR_RETURN(const std::string stated, read(base::kSha256Bytes));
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
