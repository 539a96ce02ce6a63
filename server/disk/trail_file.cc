// SPDX-License-Identifier: Apache-2.0

#include "server/disk/trail_file.h"

#include <cstddef>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "base/status.h"
#include "base/text_file.h"

namespace server {
namespace {

constexpr char kTrailPath[] = "/log/trail";
constexpr size_t kTrailBytesMax = 64 << 10;
constexpr size_t kTrailDigits = 8;

// The end of a longer record may follow in the file.
std::string WithLengthAndCrc(const std::string& record) {
  return absl::StrCat(absl::Hex(record.size(), absl::kZeroPad8),
                      absl::Hex(base::Crc32c(record), absl::kZeroPad8), record);
}

}  // namespace

store::Trail ReadTrailFile(const std::string& data_dir) {
  const std::string bytes = base::ReadSmallFile(data_dir + kTrailPath, kTrailBytesMax).value_or("");
  size_t length = 0;
  if (bytes.size() < 2 * kTrailDigits ||
      !absl::SimpleHexAtoi(bytes.substr(0, kTrailDigits), &length))
    return {};
  const std::string record = bytes.substr(2 * kTrailDigits, length);
  store::Trail trail;
  if (!bytes.starts_with(WithLengthAndCrc(record)) || !trail.ParseFromString(record)) return {};
  return trail;
}

absl::Status WriteTrailFile(const std::string& data_dir, const store::Trail& trail, bool sync) {
  ASSIGN_OR_RETURN(const auto file,
                   base::PosixFileSystem().Open(data_dir + kTrailPath, /*create=*/true));
  RETURN_IF_ERROR(file->WriteAt(0, WithLengthAndCrc(trail.SerializeAsString())));
  return sync ? file->Sync() : absl::OkStatus();
}

}  // namespace server
