// SPDX-License-Identifier: Apache-2.0
//
// sorted_spool.h: sorts any number of items by their revision and then by their key, with bounded
// memory and a temporary file.
//
// Threads: one.
// Errors:  those of the disk.

#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/file.h"
#include "store/format/keys.h"

namespace store {

class SortedSpool {
 public:
  struct Item {
    Revision revision;
    uint32_t value_bytes = 0;
    std::string key;
    // Any bytes. Their number need not be value_bytes.
    std::string value;
  };
  // If it returns false, the iteration ends.
  using Visit = absl::FunctionRef<absl::StatusOr<bool>(const Item&)>;

  // The file at `path` is created when it is needed. It is unlinked at once, so it disappears with
  // this object.
  SortedSpool(base::FileSystem* files, std::string path, size_t run_bytes = 8 << 20)
      : files_(files), path_(std::move(path)), run_bytes_(run_bytes) {}

  absl::Status Add(Item item);
  // No items may be added after this.
  absl::Status Finish();
  // Calls `visit` for each item in their order. May be called several times.
  absl::Status ForEach(Visit visit) const;

 private:
  class RunReader;
  struct Run {
    uint64_t begin = 0;
    uint64_t end = 0;
  };

  absl::Status Spill();

  base::FileSystem* const files_;
  const std::string path_;
  const size_t run_bytes_;
  std::vector<Item> items_;
  size_t items_bytes_ = 0;
  std::unique_ptr<base::File> file_;
  uint64_t written_ = 0;
  std::vector<Run> runs_;
};

}  // namespace store
