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
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/progress.h"
#include "store/engine/sorted_spool.h"
#include "store/format/keys.h"
#include "store/index/late_index.h"
#include "store/versions/values.h"

namespace store {

// A record in the family `applied`: no datum has a large value any more.
inline constexpr std::string_view kValuesApartName = "values_apart";

class ValueMigration {
 public:
  // `index` must outlive this.
  ValueMigration(LateIndex* index, std::string spool_path)
      : index_(index), spool_path_(std::move(spool_path)) {}

  // Does nothing with little free disk space (`room_bytes`). True if there is more to do.
  // Requires: apply stores values in this layout.
  absl::StatusOr<bool> Step(const ValueLayout& layout, uint64_t room_bytes);

 private:
  enum class Stage { kUnknown, kPassing, kEnding, kDone };

  // One scan of all datums, and then the move of the values that it has found.
  struct Pass {
    explicit Pass(const std::string& spool_path) : found(spool_path) {}

    // Where Find continues.
    std::string next_key;
    // The keys by the revision of their values. In this order, the new files do not overlap.
    SortedSpool found;
    // Both are null until the scan has ended.
    std::unique_ptr<SortedSpool::Reader> moving;
    std::unique_ptr<base::ProgressLog> log;
    uint64_t moved = 0;
  };

  absl::Status Begin();
  absl::Status Find(Engine* settled, const ValueLayout& layout);
  absl::Status Move(Engine* settled, const ValueLayout& layout);
  void End(uint64_t room_bytes);

  LateIndex* const index_;
  const std::string spool_path_;
  Stage stage_ = Stage::kUnknown;
  std::unique_ptr<Pass> pass_;
};

}  // namespace store
