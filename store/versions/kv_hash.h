// SPDX-License-Identifier: Apache-2.0
//
// kv_hash.h: a hash of the store's contents at a revision.
//
// It covers the datums at that revision in key order. So it depends only on what was written, and
// not on files, flushes or compactions. Threads: any. It reads the whole store.

#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "store/versions/key_space.h"

namespace store {

// `at` is between the compact revision and the state's own. Errors: those of KeySpace.
absl::StatusOr<uint32_t> HashKeySpace(const KeySpace& keys, int64_t at);

}  // namespace store
