// SPDX-License-Identifier: Apache-2.0

#include "store/versions/kv_hash.h"

#include <string_view>

#include "absl/status/status.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "store/engine/sorted_spool.h"
#include "store/format/keys.h"
#include "store/versions/values.h"

namespace store {
namespace {

// The CRC-32C of all keys, numbers and values, one after the other. A value that is stored apart
// leaves a gap, whose checksum can be added at any time.
class KvHash {
 public:
  KvHash(const Reader* values, const std::string& spool_path)
      : values_(*values), gaps_(spool_path) {}

  absl::Status Add(std::string_view key, const Datum& datum) {
    constexpr size_t kWaitingBytesMax = 16 << 10;
    AppendFixed32(&waiting_, static_cast<uint32_t>(key.size()));
    char head[44];
    EncodeFixed64(head, static_cast<uint64_t>(datum.create_revision));
    EncodeRevision(head + 8, datum.mod_revision);
    EncodeFixed64(head + 20, static_cast<uint64_t>(datum.timestamp));
    EncodeFixed64(head + 28, static_cast<uint64_t>(datum.lease));
    EncodeFixed64(head + 36, datum.value_bytes());
    waiting_.append(key).append(head, sizeof head).append(datum.value);
    if (datum.apart_bytes != 0 || waiting_.size() >= kWaitingBytesMax) AddWaiting();
    return datum.apart_bytes == 0 ? absl::OkStatus() : AddApart(datum);
  }

  absl::StatusOr<uint32_t> Finish() {
    AddWaiting();
    RETURN_IF_ERROR(gaps_.Finish());
    ValuesInOrder values(values_);
    RETURN_IF_ERROR(gaps_.ForEach(SortedSpool::Bodies::kSkip, [&](const SortedSpool::Item& gap) {
      ASSIGN_OR_RETURN(const std::string_view value,
                       values.Read(DecodeRevision(gap.key.data()), DecodeFixed32(gap.head.data())));
      crc_ ^= base::Crc32cBefore(base::Crc32c(value), bytes_ - DecodeFixed64(gap.head.data() + 4));
      return absl::OkStatus();
    }));
    return crc_;
  }

 private:
  void AddWaiting() {
    crc_ = base::Crc32c(waiting_, crc_);
    bytes_ += waiting_.size();
    waiting_.clear();
  }

  absl::Status AddApart(const Datum& datum) {
    crc_ = base::Crc32cBefore(crc_, datum.apart_bytes) ^ datum.apart_checksum.value_or(0);
    bytes_ += datum.apart_bytes;
    if (datum.apart_checksum.has_value()) return absl::OkStatus();
    if (!gaps_.HasRoom()) {
      return WithValue(values_, datum,
                       [&](const Datum& whole) { crc_ ^= base::Crc32c(whole.value); });
    }
    std::string size_and_end;
    AppendFixed32(&size_and_end, datum.apart_bytes);
    AppendFixed64(&size_and_end, bytes_);
    return gaps_.Add({RevisionKey(datum.mod_revision), size_and_end});
  }

  const Reader& values_;
  SortedSpool gaps_;
  uint32_t crc_ = 0;
  uint64_t bytes_ = 0;
  // The hash is not 0 even for an empty store, because clients take 0 as a missing hash.
  std::string waiting_ = "key";
};

}  // namespace

absl::StatusOr<uint32_t> HashKeySpace(const KeySpace& keys, const Reader& values, int64_t at,
                                      const std::string& spool_path) {
  KvHash hash(&values, spool_path);
  absl::Status added;
  RETURN_IF_ERROR(keys.WithoutValues().Scan({}, at, [&](std::string_view key, const Datum& datum) {
    return (added = hash.Add(key, datum)).ok();
  }));
  RETURN_IF_ERROR(added);
  return hash.Finish();
}

}  // namespace store
