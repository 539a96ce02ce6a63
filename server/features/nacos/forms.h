// SPDX-License-Identifier: Apache-2.0
//
// forms.h: the two encodings in which the parameters of an HTTP request come.
//
// Errors: InvalidArgument.

#pragma once

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "server/http/query.h"

namespace nacos {

inline constexpr size_t kParametersMax = 1000;

// For a query, or a body of the type application/x-www-form-urlencoded.
absl::Status AddForm(const std::string& form, server::Query* parameters);
// For multipart/form-data (RFC 7578). `type` is the header Content-Type.
absl::Status AddParts(const std::string& body, const std::string& type, server::Query* parameters);

}  // namespace nacos
