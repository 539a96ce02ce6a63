// SPDX-License-Identifier: Apache-2.0
//
// grpc_bytes.h: converts strings and statuses to and from the types of grpc++.

#pragma once

#include <string>

#include "absl/status/status.h"
#include "grpcpp/support/byte_buffer.h"
#include "grpcpp/support/status.h"
#include "rpc/handler.h"

namespace rpc {

// These take over the memory of the strings. Only short strings are copied.
grpc::Slice SliceOf(std::string bytes);
grpc::ByteBuffer BufferOf(std::string bytes);
grpc::ByteBuffer BufferOf(Answer answer);
// Copies the bytes.
std::string BytesOf(const grpc::ByteBuffer& buffer);

absl::Status AbslStatus(const grpc::Status& status);

}  // namespace rpc
