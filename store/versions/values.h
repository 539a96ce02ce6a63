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
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/engine/engine.h"
#include "store/format/datum.h"

namespace store {

// Values of at least this size are stored apart. It is a part of format 3.
inline constexpr size_t kApartBytesMin = 1024;

// The datum's value is valid only during the call.
using OnDatum = absl::FunctionRef<void(const Datum&)>;

// Calls `on_datum` with `datum` and its value, which is read from `values` if it is stored apart.
// Errors: DataLoss if the value is missing; those of the reader.
absl::Status WithValue(const Reader& values, const Datum& datum, OnDatum on_datum);

// A record of the family `replaced`.
struct ReplacedValue {
  int64_t replaced_at = 0;
  uint32_t bytes = 0;
};
std::string EncodeReplaced(const ReplacedValue& replaced);
// Errors: DataLoss.
absl::StatusOr<ReplacedValue> DecodeReplaced(std::string_view bytes);

}  // namespace store
