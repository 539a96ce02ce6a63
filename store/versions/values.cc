// SPDX-License-Identifier: Apache-2.0

#include "store/versions/values.h"

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/format/keys.h"

namespace store {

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
  if (found) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the value of revision ", datum.mod_revision.main,
                                          " is missing from the state"));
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
