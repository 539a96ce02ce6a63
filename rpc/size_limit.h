// SPDX-License-Identifier: Apache-2.0
//
// size_limit.h: the size limit of requests, which may be higher for some paths.

#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace rpc {

// Limits by the path of a gRPC method or of an HTTP request.
using LargerLimits = std::map<std::string, size_t, std::less<>>;

// `larger` may be null.
inline size_t SizeLimitOf(std::string_view path, size_t usual, const LargerLimits* larger) {
  if (larger == nullptr) return usual;
  const auto found = larger->find(path);
  return found == larger->end() ? usual : std::max(usual, found->second);
}

}  // namespace rpc
