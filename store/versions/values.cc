// SPDX-License-Identifier: Apache-2.0

#include "store/versions/values.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "store/format/keys.h"
#include "store/format/state_format.h"

namespace store {
namespace {

absl::Status ValueIsMissing(Revision revision) {
  return absl::DataLossError(absl::StrCat("the value of revision ", revision.main,
                                          " is missing from the state, or wrong"));
}

}  // namespace

ValueLayout ValueLayout::Of(base::Format format, size_t apart_bytes_min) {
  if (format < kFormatOfValuesApart) return {};
  return {apart_bytes_min, format >= kFormatOfValueChecksums};
}

void ValueLayout::Place(Datum* datum) const {
  if (datum->value.size() < apart_bytes_min) return;
  datum->apart_bytes = static_cast<uint32_t>(datum->value.size());
  if (has_checksums) datum->apart_checksum = base::Crc32c(datum->value);
}

absl::Status WithValue(const Reader& values, const Datum& datum, OnDatum on_datum) {
  if (datum.apart_bytes == 0) {
    on_datum(datum);
    return absl::OkStatus();
  }
  bool found = false;
  const auto on_value = [&](std::string_view value) {
    found = value.size() == datum.apart_bytes;
    Datum whole = datum;
    whole.value = value;
    if (found) on_datum(whole);
  };
  RETURN_IF_ERROR(values.Get(Family::kValue, RevisionKey(datum.mod_revision), on_value).status());
  return found ? absl::OkStatus() : ValueIsMissing(datum.mod_revision);
}

absl::StatusOr<std::string_view> ValuesInOrder::Read(Revision revision, uint32_t bytes,
                                                     std::optional<uint32_t> checksum) {
  // A few dead values cost less than a seek, which ends the readahead.
  constexpr size_t kPassedBytesMax = 256 << 10;
  const std::string key = RevisionKey(revision);
  if (!std::exchange(has_begun_, true)) cursor_->Seek(key);
  for (size_t passed = 0; cursor_->Valid() && cursor_->key() < key;) {
    if (passed > kPassedBytesMax) {
      cursor_->Seek(key);
    } else {
      passed += cursor_->value().size();
      cursor_->Next();
    }
  }
  RETURN_IF_ERROR(cursor_->status());
  if (!cursor_->Valid() || cursor_->key() != key || cursor_->value().size() != bytes ||
      (checksum.has_value() && base::Crc32c(cursor_->value()) != checksum)) {
    return ValueIsMissing(revision);
  }
  return cursor_->value();
}

std::string EncodeReplaced(const ReplacedValue& replaced) {
  std::string bytes;
  AppendFixed64(&bytes, static_cast<uint64_t>(replaced.replaced_at));
  AppendFixed32(&bytes, replaced.bytes);
  return bytes;
}

absl::StatusOr<ReplacedValue> DecodeReplaced(std::string_view bytes) {
  if (bytes.size() != sizeof(uint64_t) + sizeof(uint32_t)) {
    return absl::DataLossError("the record of a replaced value has a wrong length");
  }
  return ReplacedValue{static_cast<int64_t>(DecodeFixed64(bytes.data())),
                       DecodeFixed32(bytes.data() + sizeof(uint64_t))};
}

}  // namespace store
