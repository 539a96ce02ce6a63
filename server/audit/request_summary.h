// SPDX-License-Identifier: Apache-2.0
//
// request_summary.h: what the audit log may say about a request.
//
// The summary has a size limit, and the work ends there.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <set>
#include <string>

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

// Writes only the fields with these names.
RequestSummary SummaryOf(const google::protobuf::Message& request,
                         const std::set<std::string>& fields);

}  // namespace server
