// SPDX-License-Identifier: Apache-2.0
//
// import_target.h: the engine as an import sees it. It makes an import of many keys fast.
//
// A snapshot has its versions in the order of revisions. Each would need a random read and a random
// write. But most keys have only one version, so nothing reads their datums during the import.
// These are sorted in a file, and written in the order of their keys at the end.
//
// Threads: one. Errors: those of the disk.

#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/file.h"
#include "store/backup/sorted_spool.h"
#include "store/engine/engine.h"

namespace store {

class ImportTarget final : public Reader {
 public:
  // `engine` must be empty. `versions` is the number of calls of Expect, and may be inexact.
  ImportTarget(Engine* engine, uint64_t versions, const std::string& spool_path);

  // Must be called for each version in the snapshot, before anything is read or written.
  void Expect(std::string_view key);

  absl::StatusOr<bool> Get(Family family, std::string_view key, OnValue on_value) const override;
  // Until Finish, some datums are missing.
  std::unique_ptr<Cursor> NewCursor(Family family, std::string_view upper_bound) const override {
    return engine_.NewCursor(family, upper_bound);
  }
  absl::Status Write(std::span<const WriteOperation> operations);

  // Writes the sorted datums. `proceed` is called after each few megabytes, and may end that. Later
  // calls go to the engine as they are.
  absl::Status Finish(absl::FunctionRef<absl::Status(uint64_t written)> proceed);

 private:
  // Two Bloom filters: of the keys that were expected at least once, and at least twice.
  struct Cell {
    uint64_t once = 0;
    uint64_t twice = 0;
  };

  // The number of the key's cell, and its bits there.
  std::pair<size_t, uint64_t> PlaceOf(std::string_view key) const;
  // May be false for a few keys with one version. That costs only time.
  bool HasOneVersion(std::string_view key) const;

  Engine& engine_;
  std::vector<Cell> cells_;
  base::PosixFileSystem files_;
  // Null after Finish.
  std::unique_ptr<SortedSpool> datums_;
};

}  // namespace store
