// SPDX-License-Identifier: Apache-2.0
//
// value_migration.h: moves large values out of the datums that were written before format 3.
//
// Each member does this by itself, because readers accept both forms of a datum. A value and its
// new datum are written in one batch, so a crash only repeats work. Changes in `revision` keep
// their values until they are compacted.
//
// Threads: one background thread. Errors: those of the engine's reads; DataLoss.

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/format/keys.h"
#include "store/index/late_index.h"

namespace store {

class ValueMigration {
 public:
  // `index` must outlive this.
  explicit ValueMigration(LateIndex* index) : index_(index) {}

  // Does nothing with little free disk space (`room_bytes`). True if there is more to do.
  // Requires: apply stores values of `apart_bytes_min` apart.
  absl::StatusOr<bool> Step(size_t apart_bytes_min, uint64_t room_bytes);

 private:
  enum class Stage { kUnknown, kFinding, kMoving, kEnding, kDone };

  absl::Status Begin();
  absl::Status Find(Engine* settled, size_t apart_bytes_min);
  absl::Status Move(Engine* settled);
  void End(uint64_t room_bytes);

  LateIndex* const index_;
  Stage stage_ = Stage::kUnknown;
  // Where Find continues.
  std::string next_key_;
  // The keys of the oldest values that were found. In this order, the new files do not overlap.
  std::map<Revision, std::string> found_;
  size_t found_bytes_ = 0;
};

}  // namespace store
