// SPDX-License-Identifier: Apache-2.0
//
// content_type.h: tells gRPC calls from other HTTP requests.

#pragma once

#include <string_view>

namespace rpc {

inline constexpr std::string_view kGrpcContentType = "application/grpc";

// The type may be followed by "+proto" or ";charset=utf-8".
inline bool IsGrpcContentType(std::string_view type) {
  if (!type.starts_with(kGrpcContentType)) return false;
  type.remove_prefix(kGrpcContentType.size());
  return type.empty() || type.front() == '+' || type.front() == ';';
}

}  // namespace rpc
