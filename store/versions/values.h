// SPDX-License-Identifier: Apache-2.0
//
// values.h: large values, which are stored once, apart from the records that refer to them.
//
//   value      revision of the put -> the value
//   replaced   revision of the put -> | main revision of the next change 8 | size of the value 4 |
//
// Apply writes both. value_reclaim.h removes them when a compaction has passed the next change.
// Threads: those of the reader.

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/version.h"
#include "store/engine/engine.h"
#include "store/format/datum.h"

namespace store {

// Values of at least this size are stored apart. It is a part of format 3.
inline constexpr size_t kApartBytesMin = 1024;

// How a format stores values.
struct ValueLayout {
  static ValueLayout Of(base::Format format, size_t apart_bytes_min);

  // Sets the fields that refer to the value, if that belongs apart.
  void Place(Datum* datum) const;

  size_t apart_bytes_min = SIZE_MAX;
  bool has_checksums = false;
};

// The datum's value is valid only during the call.
using OnDatum = absl::FunctionRef<void(const Datum&)>;

// Calls `on_datum` with `datum` and its value, which is read from `values` if it is stored apart.
// Errors: DataLoss if the value is missing; those of the reader.
absl::Status WithValue(const Reader& values, const Datum& datum, OnDatum on_datum);

// Reads many values with one pass over their files.
class ValuesInOrder {
 public:
  // `values` must outlive this.
  explicit ValuesInOrder(const Reader& values) : cursor_(values.NewCursor(Family::kValue, {})) {}

  // The value is valid until the next call. Requires: revisions ascend. Errors: those of WithValue;
  // DataLoss for another checksum.
  absl::StatusOr<std::string_view> Read(Revision revision, uint32_t bytes,
                                        std::optional<uint32_t> checksum = {});

 private:
  const std::unique_ptr<Cursor> cursor_;
  bool has_begun_ = false;
};

// A record of the family `replaced`.
struct ReplacedValue {
  int64_t replaced_at = 0;
  uint32_t bytes = 0;
};
// In place of `replaced_at`: no reader needs the value, whatever the compact revision is.
inline constexpr int64_t kReplacedByTrim = 0;
std::string EncodeReplaced(const ReplacedValue& replaced);
// Errors: DataLoss.
absl::StatusOr<ReplacedValue> DecodeReplaced(std::string_view bytes);

}  // namespace store
