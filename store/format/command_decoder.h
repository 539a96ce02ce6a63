// SPDX-License-Identifier: Apache-2.0
//
// command_decoder.h: decodes the commands of the log.
//
// Most commands are a put, followed by its sender and its time. Under load, these trailing fields
// are often the same as in the previous put. Then only the put is decoded, into memory that is
// already allocated. So is a Txn. The result is always that of protobuf's own parser. Threads: one.

#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "proto/etcd/raft_internal.pb.h"

namespace store {

class CommandDecoder {
 public:
  // Null if `command` is no request. The result is valid until the next call.
  const etcdserverpb::InternalRaftRequest* Decode(std::string_view command);

 private:
  bool DecodeWrite(std::string_view command);

  etcdserverpb::InternalRaftRequest request_;
  // If set, `request_` consists of a put or a Txn, and of these encoded fields.
  std::optional<std::string> after_write_;
};

// base::NewerDataError if `command` has a field that this build does not know. The messages inside
// it are not checked: older releases let the unknown fields of clients into the log.
absl::Status CheckFieldsKnown(const google::protobuf::Message& command);

// The place of `value` in `command`, if it has at least seven eighths of the command's bytes.
std::optional<std::string_view> FindMainValue(std::string_view command, std::string_view value);

// The key of a command that begins with a put, or with a Txn that begins with a compare. It is only
// a hint, and validates nothing.
std::optional<std::string_view> FirstKeyOf(std::string_view command);

}  // namespace store
