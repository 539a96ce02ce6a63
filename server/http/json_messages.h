// SPDX-License-Identifier: Apache-2.0
//
// json_messages.h: converts requests from JSON and responses to JSON, as etcd's gateway does.
//
// The mapping is protobuf's own, with the field names of the .proto files in responses.
// docs/api/differences.md lists where it accepts other requests than etcd does.
//
// Threads: any.

#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace server {

// Encodes a request. `type` is the name of its message, such as "etcdserverpb.RangeRequest".
// Errors: InvalidArgument with the reason.
absl::StatusOr<std::string> MessageOfJson(const std::string& type, std::string_view json);

// `pieces` are the encoded message, which must be valid. The result begins with `before`, and
// ends with `after`.
// Errors: Internal if it is nested too deeply.
absl::StatusOr<std::string> JsonOfMessage(const std::string& type,
                                          const std::vector<std::string_view>& pieces,
                                          std::string_view before = "",
                                          std::string_view after = "");

// The text as a JSON string, with its quotes. Bytes that are not UTF-8 become U+FFFD.
std::string JsonString(std::string_view text);

// The HTTP status of a call that ended with this code.
int HttpStatusOf(absl::StatusCode code);

// The body of an error response.
std::string JsonOfError(const absl::Status& status);
// An error in a stream of messages. Some clients need the fields of etcd 3.5, so it has these too.
std::string JsonOfStreamError(const absl::Status& status);

}  // namespace server
