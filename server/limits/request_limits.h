// SPDX-License-Identifier: Apache-2.0
//
// request_limits.h: refuses requests above the limits of requests a second.
//
// Each member counts the requests that it gets, for each limit and user. A user who was silent for
// a second may send the requests of a whole second at once.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/time.h"
#include "rpc/handler.h"
#include "server/methods/method_registry.h"
#include "server/replica/callers.h"
#include "server/replica/replica.h"

namespace server {

// A call with this metadata passes the limits. No client can send a name with a line break.
inline constexpr char kUncountedMetadata[] = "datum\nuncounted";

class RequestLimits {
 public:
  // All must outlive the registry's transport.
  RequestLimits(const State* state, const Callers* callers, const base::Clock* clock)
      : state_(state), callers_(callers), clock_(clock) {}

  // Wraps the handlers of the limited methods. Call it before GuardMethods, so that only requests
  // count whose user is known.
  void Guard(MethodRegistry* registry);

  // How many requests were refused, by the name of the limit.
  std::map<std::string, uint64_t> refusals() const;

 private:
  class LimitedStream;

  // ResourceExhausted if the request is above a limit. Otherwise it is counted.
  absl::Status Take(const rpc::Call& call, const KeyFinder& finder, const std::string& request);
  absl::Status Take(const std::vector<const store::Limit*>& limits, const std::string& user);

  const State* const state_;
  const Callers* const callers_;
  const base::Clock* const clock_;

  mutable std::mutex mutex_;
  // Guarded by mutex_. For a limit and a user: when all requests so far would have been sent at the
  // highest rate. It is at most a second ahead.
  absl::flat_hash_map<std::string, base::TimePoint> used_until_;
  std::map<std::string, uint64_t> refusals_;
  // Guarded by mutex_. When old entries are removed from used_until_ again.
  base::TimePoint forget_due_;
};

}  // namespace server
