// SPDX-License-Identifier: Apache-2.0
//
// codec.h: encodes and decodes the messages between members.
//
// Threads: any. Errors: DataLoss for a wrong checksum, InvalidArgument for a message that no member
// can have sent. Any input is safe.

#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "raft/core/message.h"

namespace raft {

// Large commands are not copied: the result shares their buffers.
absl::Cord EncodeEnvelope(Envelope envelope);
absl::StatusOr<Envelope> DecodeEnvelope(std::string_view bytes);

}  // namespace raft
