// SPDX-License-Identifier: Apache-2.0
//
// audit_line.h: the text of one line of the audit log, a JSON object.
//
// It has keys and names, but never a value, a password or a token: only the fields of a request
// that are listed in audit_line.cc are written.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "google/protobuf/message.h"
#include "nlohmann/json.hpp"

namespace server {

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
  // What DescribeRequest returned. Null if the request cannot be read.
  nlohmann::ordered_json request;
  // Of the response. 0 if it has none.
  int64_t revision = 0;
  absl::Status status;

  // Without newline.
  std::string Text() const;
};

// The fields that may be logged.
nlohmann::ordered_json DescribeRequest(const google::protobuf::Message& request);

// What a part of a request concerns, as etcd defines it.
struct RequestedKeys {
  std::string key;
  std::string range_end;
};

std::vector<RequestedKeys> KeysOf(const google::protobuf::Message& request);

// The revision in the header of an encoded response. 0 if there is none.
int64_t RevisionOf(std::string_view response);

}  // namespace server
