// SPDX-License-Identifier: Apache-2.0
//
// grpc_text.h: the texts in gRPC's HTTP/2 headers and trailers.
//
// Source: the gRPC protocol document, "gRPC over HTTP2" (doc/PROTOCOL-HTTP2.md in grpc/grpc).

#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/time.h"

namespace rpc {

// The value of a "grpc-timeout" header, such as "1990m". Empty if it is malformed. At most a year.
std::optional<base::Duration> ParseGrpcTimeout(std::string_view text);
// At least one millisecond, because some servers refuse 0.
std::string FormatGrpcTimeout(base::Duration timeout);

// The value of "grpc-message": percent-encoded UTF-8 of at most 4 KiB. Clients fail on longer ones:
// grpc-java refuses 8 KiB of trailers, and so does the C core, at random.
std::string EncodeGrpcMessage(std::string_view message);
// Malformed sequences stay as they are.
std::string DecodeGrpcMessage(std::string_view text);

// A value of a header whose name ends with "-bin": base64 with or without padding, and several
// values joined by commas. Empty if it is malformed.
std::optional<std::string> DecodeBinaryHeader(std::string_view text);

// The status of a response whose "grpc-status" is `code`.
absl::Status StatusOfGrpc(std::string_view code, std::string_view message);
// The status of a response without "grpc-status".
absl::Status StatusOfHttp(std::string_view http_status);
// The status of a stream that has ended early. `error_code` is an Http2Error (http2_session.h).
absl::Status StatusOfReset(uint32_t error_code);

}  // namespace rpc
