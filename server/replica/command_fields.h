// SPDX-License-Identifier: Apache-2.0
//
// command_fields.h: decides which fields of a request may enter the log. These are pure functions.
//
// Every member must give a command the same meaning, today and when it applies the log again after
// an upgrade. A field that one build ignores and another one uses would make their states differ.

#pragma once

#include <span>
#include <string_view>

#include "absl/status/status.h"
#include "base/version.h"
#include "proto/etcd/raft_internal.pb.h"

namespace server {

// True if a client has sent a field that this build does not know, at any depth.
bool HasUnknownFields(const etcdserverpb::InternalRaftRequest& command);

// A field of a command that format 1 does not have.
struct NewField {
  // For example "etcdserverpb.PutRequest.key".
  std::string_view full_name;
  base::Format format;
};

// All such fields, without those inside them. A test fails if a field is missing here.
std::span<const NewField> NewFields();

// FailedPrecondition if `command` has one of `fields` that a cluster of `format` cannot apply. The
// text names the command that raises the format.
absl::Status CheckFormatOfFields(const etcdserverpb::InternalRaftRequest& command,
                                 std::span<const NewField> fields, base::Format format);
// The same for a request that needs the format as a whole.
absl::Status NeedsFormat(base::Format needed, base::Format format);

}  // namespace server
