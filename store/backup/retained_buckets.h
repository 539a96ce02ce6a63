// SPDX-License-Identifier: Apache-2.0
//
// retained_buckets.h: retained history in a backup. etcd and its tools ignore these buckets.
//
//   datumRetention   "state" -> datum.retention.State; "revision" -> that of the backup, 8 bytes
//   datumRetained    a number that ascends, 8 bytes -> datum.retention.Record with its value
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
#include "store/retention/retention_writer.h"

namespace store {

inline constexpr char kRetentionBucket[] = "datumRetention";
inline constexpr char kRetainedBucket[] = "datumRetained";

std::map<std::string, std::string> RetentionBucketOf(const View& view);
// Errors: also Cancelled if the tree takes no more.
absl::Status FillRetainedBucket(const View& view, bolt::TreeWriter* tree);

// Returns false if the file has no rules. `revision` is the file's newest one. `on_added` is called
// with the size of each record.
absl::StatusOr<bool> ImportRetained(const bolt::FileReader& file, int64_t revision,
                                    RetentionWriter* writer,
                                    absl::FunctionRef<void(size_t bytes)> on_added);

}  // namespace store
