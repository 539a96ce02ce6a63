// SPDX-License-Identifier: Apache-2.0

#include "server/backups/page_check.h"

#include <sys/mman.h>

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "server/backups/mapped_reads.h"
#include "store/bolt/bolt_reader.h"

namespace server {
namespace {

// The reader maps the file. Without this class, the whole file would count as memory of the member.
class SeenPages {
 public:
  // Requires: `key` is a part of the mapped file.
  void Add(std::string_view key, size_t value_bytes) {
    if (key.empty()) return;
    first_ = first_ == nullptr ? key.data() : std::min(first_, key.data(), std::less());
    last_ = std::max(last_, key.data(), std::less());
    bytes_ += key.size() + value_bytes;
    if (bytes_ < kBytesMax) return;
    char* const begin = PageOf(first_);
    madvise(begin, static_cast<size_t>(last_ - begin), MADV_DONTNEED);
    *this = {};
  }

 private:
  static constexpr size_t kBytesMax = 4 << 20;

  const char* first_ = nullptr;
  const char* last_ = nullptr;
  size_t bytes_ = 0;
};

absl::Status ReadAllBuckets(const std::string& path, uint64_t database_bytes) {
  ASSIGN_OR_RETURN(const auto file, store::bolt::FileReader::Open(path, database_bytes));
  ASSIGN_OR_RETURN(const std::vector<std::string> buckets, file->Buckets());
  SeenPages seen;
  for (const std::string& bucket : buckets) {
    RETURN_IF_ERROR(file->ForEach(bucket, [&seen](std::string_view key, std::string_view value) {
      seen.Add(key, value.size());
      return absl::OkStatus();
    }));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckPages(const std::string& path, uint64_t database_bytes) {
  absl::Status read;
  if (TryMappedReads([&] { read = ReadAllBuckets(path, database_bytes); })) return read;
  return absl::DataLossError(absl::StrCat(path, " cannot be read back from its disk"));
}

}  // namespace server
