// SPDX-License-Identifier: Apache-2.0
//
// answer.h: reads the XML and the errors in the responses of S3 and STS.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/http_client/client.h"
#include "pugixml.hpp"

namespace server::aws {

// Returns the top element, which lives in `document`. Errors: Unavailable unless its name is
// `root`, so that a proxy's error page does not pass for an empty list.
absl::StatusOr<pugi::xml_node> ParseAnswer(const std::string& body, const char* root,
                                           pugi::xml_document* document);

// OK, or an error with a code of ObjectStore. `secret` is hidden if the server repeats it.
absl::Status StatusOf(const http_client::Response& response, const std::string& secret);
// The same for an element with a Code and a Message.
absl::Status ErrorOf(int http_status, const pugi::xml_node& error, const std::string& secret);

// Whether `status` is from an error with this Code.
bool HasErrorCode(const absl::Status& status, const char* code);

// Parses a time in RFC 3339.
std::optional<int64_t> UnixMsOf(const std::string& time);

// Puts `what` in front of the text of an error.
absl::Status Named(const std::string& what, const absl::Status& status);

}  // namespace server::aws
