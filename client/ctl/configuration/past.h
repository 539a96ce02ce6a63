// SPDX-License-Identifier: Apache-2.0
//
// past.h: reads keys as they were at a moment, page by page.
//
// Threads: any.
// Errors:  as in client/client.h.

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "client/client.h"

namespace client {

struct KeysAtMoment {
  int64_t revision = 0;
  std::map<std::string, datum::config::Change> datums;
  // As in ReadResponse.
  std::set<std::string> unknown_keys;
  bool lacks_deleted_keys = false;

  // Null if the key did not exist, or is unknown.
  const datum::config::Change* Find(const std::string& key) const;
  // OK, or OutOfRange with what is not retained.
  absl::Status CheckComplete() const;
};

// A standby or a fenced cluster answers ReadPrefix with older keys. After OK, the client stays with
// an endpoint that is neither. Errors: IsReadOnlyRefusal; those of a cluster that does not answer.
absl::Status FindClusterInCharge(const Client& client, const std::string& prefix);

// Like FindClusterInCharge for a command that only reads. A standby or a fence causes a warning.
absl::Status PreferClusterInCharge(const Client& client, const std::string& prefix);

// Calls `keeps` with each datum of the prefix. The result has those for which it returns true, up
// to 1 GiB. Without a moment, reads the present.
absl::StatusOr<KeysAtMoment> ReadPrefix(
    const Client& client, const std::string& prefix, const std::optional<datum::config::Moment>& at,
    absl::FunctionRef<bool(const datum::config::Change&)> keeps = [](const auto&) { return true; });

// Like Client::Range at the revision of `at`, which may also be in retained history.
absl::StatusOr<etcdserverpb::RangeResponse> RangeAt(const Client& client,
                                                    etcdserverpb::RangeRequest request,
                                                    const datum::config::Moment& at);

// These convert to etcd's messages. The writer and the time are left out.
mvccpb::KeyValue KeyValueOf(const datum::config::Change& change);
etcdserverpb::ResponseHeader HeaderOf(const datum::config::Header& header);

}  // namespace client
