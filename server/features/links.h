// SPDX-License-Identifier: Apache-2.0
//
// links.h: the calls that one feature makes to another. The feature that serves a call sets it, and
// comes before its callers in list.cc.

#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/console.pb.h"
#include "store/kv/view.h"

namespace server {

// Checks the values of a rollout against the policies, and returns their edition.
using CheckRollout = std::function<absl::StatusOr<int64_t>(const store::View& view, int64_t id)>;

// Adds the clients that listen to `key` by another protocol, until `list` has `entries_max`.
using ListListeners =
    std::function<void(std::string key, int entries_max, datum::console::MemberWatchers list,
                       std::function<void(const datum::console::MemberWatchers&)> done)>;

struct FeatureLinks {
  // From policy, for applications.
  CheckRollout check_rollout;
  // From nacos, for console. Null without --nacos-listen-urls.
  ListListeners list_listeners;
};

}  // namespace server
