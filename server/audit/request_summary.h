// SPDX-License-Identifier: Apache-2.0
//
// request_summary.h: what the audit log may say about a request.
//
// Only the fields that are listed in request_summary.cc are written. The summary has a size limit,
// and the work ends there.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "google/protobuf/message.h"

namespace server {

inline constexpr size_t kSummaryBytesMax = 48 << 10;

struct RequestSummary {
  // An object. Null if the request cannot be read.
  std::string json = "null";
  // False if `json` is only the beginning, because the request is too large or too deep.
  bool is_complete = true;
  // `json` names a key. A request without keys may need no right.
  bool has_key = false;
};

RequestSummary SummaryOf(const google::protobuf::Message& request);

// True if the request can concern a key with one of the prefixes, or has no keys.
bool ConcernsPrefixes(const google::protobuf::Message& request,
                      const std::vector<std::string>& prefixes);

}  // namespace server
