// SPDX-License-Identifier: Apache-2.0
//
// bolt_reader.h: reads bbolt files. It checks everything, because a file may be damaged or
// malicious.
//
// Threads: one at a time.
// Errors:  DataLoss, with the page number, for invalid data; the system's error if the file cannot
//          be read.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace store::bolt {

class FileReader {
 public:
  // Uses only the first `file_bytes` bytes of the file, or all of them for 0.
  static absl::StatusOr<std::unique_ptr<FileReader>> Open(const std::string& path,
                                                          uint64_t file_bytes);
  ~FileReader();
  FileReader(const FileReader&) = delete;
  FileReader& operator=(const FileReader&) = delete;

  // The views are valid as long as the reader. If `visit` returns an error, the iteration ends with
  // it.
  using Visit = absl::FunctionRef<absl::Status(std::string_view key, std::string_view value)>;

  // The names of all buckets, sorted.
  absl::StatusOr<std::vector<std::string>> Buckets() const;

  // Visits all records of a bucket in key order. A bucket that does not exist counts as empty.
  absl::Status ForEach(std::string_view bucket, Visit visit) const;
  // The same, beginning at the key `from`.
  absl::Status ForEachFrom(std::string_view bucket, std::string_view from, Visit visit) const;

  // For progress: the size of the file, and of the pages that were visited so far.
  uint64_t file_bytes() const { return file_bytes_; }
  uint64_t read_bytes() const { return read_bytes_; }

 private:
  struct Page;

  FileReader(std::string path, const char* bytes, uint64_t file_bytes);

  absl::Status ReadMeta();
  absl::StatusOr<Page> PageAt(uint64_t number) const;
  absl::StatusOr<Page> PageOf(std::string_view bytes, uint64_t number) const;
  // Skips the pages whose keys are all below `from`.
  absl::Status Walk(const Page& page, int depth, std::string* last_key, bool buckets, Visit visit,
                    std::string_view from = {}) const;
  absl::Status WalkLeaf(const Page& page, std::string* last_key, bool buckets, Visit visit) const;
  absl::Status Bad(uint64_t page, std::string_view why) const;

  const std::string path_;
  // Memory-mapped.
  const char* const bytes_;
  const uint64_t file_bytes_;
  uint64_t page_bytes_ = 0;
  uint64_t root_ = 0;
  mutable uint64_t read_bytes_ = 0;
  // read_bytes_ when the pages were last released.
  mutable uint64_t released_at_ = 0;
};

}  // namespace store::bolt
