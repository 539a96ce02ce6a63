// SPDX-License-Identifier: Apache-2.0
//
// kv_hash.h: a hash of the store's contents at a revision.
//
// It covers the datums at that revision in key order. So it depends only on what was written, and
// not on files, flushes or compactions. It reads all datums, but of the values that are stored
// apart only those whose datum lacks their checksum. Threads: any.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "store/versions/key_space.h"

namespace store {

// `at` is kNewest, or between the compact revision and the state's own. `values` is the reader of
// `keys`. Errors: those of KeySpace and SortedSpool.
absl::StatusOr<uint32_t> HashKeySpace(const KeySpace& keys, const Reader& values, int64_t at,
                                      const std::string& spool_path);

}  // namespace store
