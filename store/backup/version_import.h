// SPDX-License-Identifier: Apache-2.0
//
// version_import.h: turns the bucket `key` of a snapshot into the records of a state.
//
// The file has only versions, by revision. The state also has them by key, and links each to the
// one that it has replaced. Three passes do that without a lookup, and write each family in order:
//  1. by revision: stores large values, and sorts the versions by key.
//  2. by key: checks and links the versions of each key, writes its datum, and sorts the changes.
//  3. by revision: writes the changes.
// The records are those that ChangeWriter would write.
//
// Threads: one.
// Errors:  DataLoss for an invalid file; those of SortedSpool and of `on_progress`.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "base/progress.h"
#include "store/bolt/bolt_reader.h"
#include "store/engine/engine.h"
#include "store/format/applied_record.h"
#include "store/kv/limit_table.h"
#include "store/versions/trims.h"
#include "store/versions/values.h"

namespace store {

struct VersionTarget {
  Engine* engine = nullptr;
  // Must have the compact revision. Gets the revision and the sizes.
  AppliedRecord* numbers = nullptr;
  // Gets the use of each limit.
  LimitTable* limits = nullptr;
  ValueLayout layout;
  std::string spool_path;
  base::OnProgress on_progress;
  // The file lacks the changes that these trims have removed.
  const Trims* trims = &Trims::default_instance();
};

struct ImportedVersions {
  uint64_t versions = 0;
  int64_t keys = 0;
  // The revisions of the newest change, and of etcdutl's newest bump.
  int64_t last_changed_at = 0;
  int64_t bumped_to = 0;
  // Covers the versions with their origins.
  uint64_t hash = 0;
};

absl::StatusOr<ImportedVersions> ImportVersions(const bolt::FileReader& file,
                                                const VersionTarget& target);

}  // namespace store
