// SPDX-License-Identifier: Apache-2.0

#include "server/backups/page_check.h"

#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "server/backups/mapped_reads.h"
#include "store/bolt/bolt_reader.h"

namespace server {
namespace {

absl::Status ReadAllBuckets(const std::string& path, uint64_t database_bytes) {
  ASSIGN_OR_RETURN(const auto file, store::bolt::FileReader::Open(path, database_bytes));
  ASSIGN_OR_RETURN(const std::vector<std::string> buckets, file->Buckets());
  const auto ignore = [](std::string_view, std::string_view) { return absl::OkStatus(); };
  for (const std::string& bucket : buckets) RETURN_IF_ERROR(file->ForEach(bucket, ignore));
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckPages(const std::string& path, uint64_t database_bytes) {
  absl::Status read;
  if (TryMappedReads([&] { read = ReadAllBuckets(path, database_bytes); })) return read;
  return absl::DataLossError(absl::StrCat(path, " cannot be read back from its disk"));
}

}  // namespace server
