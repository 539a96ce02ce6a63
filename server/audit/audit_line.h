// SPDX-License-Identifier: Apache-2.0
//
// audit_line.h: the text of one line of the audit log, a JSON object.
//
// It has keys and names, but never a value, a password or a token (request_summary.h).
//
// Threads: any.

#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "server/audit/request_summary.h"

namespace server {

// No line is longer, whatever a client sends.
inline constexpr size_t kAuditLineBytesMax = 64 << 10;

struct AuditLine {
  absl::Time at;
  // Empty if the client is not known.
  std::string user;
  // Authentication is on, and the client is not known.
  bool is_anonymous = false;
  // The common name of the client's certificate.
  std::string certificate;
  std::string client;
  std::string method;
  RequestSummary request;
  // Of the response. 0 if it has none.
  int64_t revision = 0;
  // Empty while the call runs.
  std::optional<absl::Status> status;

  // Valid UTF-8, without control characters and newline.
  std::string Text() const;
};

// The revision in the header of an encoded response. 0 if there is none.
int64_t RevisionOf(std::string_view response);

}  // namespace server
