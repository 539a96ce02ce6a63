// SPDX-License-Identifier: Apache-2.0
//
// bytes_sink.h: takes a stream of bytes, piece by piece.

#pragma once

#include <functional>
#include <string_view>

#include "absl/status/status.h"

namespace base {

// The first error ends the stream.
using BytesSink = std::function<absl::Status(std::string_view bytes)>;

}  // namespace base
