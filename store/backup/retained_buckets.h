// SPDX-License-Identifier: Apache-2.0
//
// retained_buckets.h: retained history in a backup. etcd and its tools ignore these buckets.
//
//   datumRetention   "state" -> datum.retention.State; "revision" -> that of the backup, 8 bytes
//   datumRetained    a number that ascends, 8 bytes -> datum.retention.StoredRecord with its value
//
// A record that shares its note has an "s" behind its number, where 0.2 does not look. Only the
// first such record of a revision has the note.
//
// Threads: one. Errors: those of the engine's and the file's reads; DataLoss.

#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/bolt/bolt_reader.h"
#include "store/bolt/bolt_writer.h"
#include "store/kv/view.h"
#include "store/retention/records.h"

namespace store {

inline constexpr char kRetentionBucket[] = "datumRetention";
inline constexpr char kRetainedBucket[] = "datumRetained";

std::map<std::string, std::string> RetentionBucketOf(const View& view);
// Errors: also Cancelled if the tree takes no more.
absl::Status FillRetainedBucket(const View& view, bolt::TreeWriter* tree);

struct SavedRetention {
  // Empty if the file has none.
  RetentionState state;
  int64_t revision = 0;
};
absl::StatusOr<SavedRetention> ReadRetentionBucket(const bolt::FileReader& file);
// Visits the records as RetentionWriter::Add takes them.
absl::Status ReadRetainedBucket(const bolt::FileReader& file,
                                absl::FunctionRef<absl::Status(StoredRecord)> visit);

}  // namespace store
