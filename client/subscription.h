// SPDX-License-Identifier: Apache-2.0
//
// subscription.h: hears of the changes of a prefix from one member, and tells that member what the
// application has made of them.
//
// Unlike a Watcher, it ends with its connection. The cluster may be restored from a backup before
// the next one, so the application must then read its keys again.
//
// Threads: one. It has four of its own, so the application stays listed while it is busy.
// Errors:  the server's; Unavailable if the member is silent for Options::call_timeout.

#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"

namespace client {

class Subscription {
 public:
  // Uses the member that has answered `client` last. `report` has one prefix, which the application
  // has just read at `revision`. `client` must outlive the result.
  static absl::StatusOr<std::unique_ptr<Subscription>> Open(
      const Client& client, const datum::applications::ReportRequest& report, int64_t revision);
  virtual ~Subscription() = default;

  // Returns true as soon as the prefix has changed after `revision` or a trial has come, and false
  // after `timeout`.
  virtual absl::StatusOr<bool> AwaitChange(int64_t revision, absl::Duration timeout) = 0;
  // A member without the service Applications ignores it.
  virtual void Report(const datum::applications::ReportRequest& report) = 0;
  // Sends a last report, and waits a moment until the member has it.
  virtual void SayStop() = 0;
  // Returns the newest trial (the values of a rollout) since the last call. If trials have ended
  // since then, `written_as` comes from the first that ended.
  virtual std::optional<datum::applications::Trial> TakeTrial() = 0;
  // True if TakeTrial would return a trial, or if the subscription has ended.
  bool HasTrialOrEnd() { return AwaitChange(INT64_MAX, absl::ZeroDuration()).value_or(true); }

 private:
  class Calls;
};

}  // namespace client
