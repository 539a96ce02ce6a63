// SPDX-License-Identifier: Apache-2.0

#include "store/backup/key_bucket.h"

#include <cstdint>

namespace store {

void EncodeBucketKey(const BucketKey& at, std::string* key) {
  key->assign(kBucketKeyBytes, '_');
  EncodeFixed64(key->data(), static_cast<uint64_t>(at.revision.main));
  EncodeFixed64(key->data() + 9, static_cast<uint64_t>(at.revision.sub));
  if (at.tombstone) key->push_back('t');
}

absl::StatusOr<BucketKey> DecodeBucketKey(std::string_view key) {
  const bool tombstone = key.size() == kBucketKeyBytes + 1 && key.back() == 't';
  if (key.size() < kBucketKeyBytes || key[8] != '_' ||
      (key.size() != kBucketKeyBytes && !tombstone)) {
    return absl::DataLossError("the snapshot has a key that is not a revision");
  }
  const auto main = static_cast<int64_t>(DecodeFixed64(key.data()));
  const uint64_t sub = DecodeFixed64(key.data() + 9);
  if (main <= 0 || sub > INT32_MAX) {
    return absl::DataLossError("the snapshot has an invalid revision");
  }
  return BucketKey{{main, static_cast<int32_t>(sub)}, tombstone};
}

}  // namespace store
