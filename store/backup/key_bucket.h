// SPDX-License-Identifier: Apache-2.0
//
// key_bucket.h: etcd's bucket with all versions of all keys.
//
//   key   | main revision 8 | "_" | sub 8 | "t" for a delete |  ->  mvccpb.KeyValue
//
// These are pure functions.

#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "store/format/keys.h"

namespace store {

inline constexpr char kKeyBucket[] = "key";
inline constexpr size_t kBucketKeyBytes = 17;

struct BucketKey {
  Revision revision;
  bool tombstone = false;
};

// Replaces `*key`, and keeps its memory.
void EncodeBucketKey(const BucketKey& at, std::string* key);
// Errors: DataLoss.
absl::StatusOr<BucketKey> DecodeBucketKey(std::string_view key);

}  // namespace store
