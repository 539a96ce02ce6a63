// SPDX-License-Identifier: Apache-2.0
//
// policy_bucket.h: policies and proposals in a backup. etcd and its tools ignore this bucket. It
// has the records of store/policy/policy_state.h as they are.
//
// Threads: one. Errors: those of the engine's and the file's reads; DataLoss.

#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/bolt/bolt_reader.h"
#include "store/bolt/bolt_writer.h"
#include "store/engine/engine.h"

namespace store {

inline constexpr char kPolicyBucket[] = "datumPolicy";

// Errors: also Cancelled if the tree takes no more.
absl::Status FillPolicyBucket(const Reader& state, bolt::TreeWriter* tree);
// Returns the size of the records, as AppliedRecord::policy_bytes.
absl::StatusOr<int64_t> ImportPolicyBucket(const bolt::FileReader& file, Engine* engine);

}  // namespace store
