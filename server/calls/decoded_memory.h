// SPDX-License-Identifier: Apache-2.0
//
// decoded_memory.h: claims the memory of a request before it is decoded. The transport claims only
// the encoded size, but a field of two bytes can need a hundred bytes after decoding.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "google/protobuf/descriptor.h"
#include "rpc/handler.h"

namespace server {

// About the memory that the fields of this message need when it is decoded, without their texts.
// Counts up to the first malformed field.
size_t DecodedBytes(std::string_view message, const google::protobuf::Descriptor* type);

// Makes `method` refuse requests for which their client has no memory. A claim
// lasts until the call ends, or, for a stream of requests, until each was handled.
rpc::Registry::Method ClaimDecodedRequests(const std::string& path, rpc::Registry::Method method);

}  // namespace server
