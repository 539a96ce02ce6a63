// SPDX-License-Identifier: Apache-2.0
//
// token_reporter.h: tells the cluster which simple tokens are still in use on this member.
//
// Each use renews a token in the memory of one member. Without the reports, a token older than its
// TTL would be invalid on other members and after a restart. Some clients never log in again.
//
// A member proposes at most ten reports in a TTL, and a token is in at most four of them. Requests
// never wait for a report.
//
// Threads: its own, while authentication is on.

#pragma once

#include "base/time.h"
#include "base/worker.h"
#include "server/auth/authenticator.h"
#include "server/replica/replica.h"

namespace server {

class TokenReporter {
 public:
  // Both must outlive this object.
  TokenReporter(const Authenticator* authenticator, Replica* replica)
      : authenticator_(authenticator), replica_(replica) {}

  // Starts a thread that calls ReportIfDue, if tokens are renewed. Both must outlive it.
  void Start(const base::Clock* clock, const State* state);
  // Must be called after each commit with authentication on.
  void KeepAwake() { worker_.KeepAwake(); }
  void Stop() { worker_.Stop(); }
  void Join() { worker_.Join(); }
  // If a report is lost, the next one has its tokens again.
  void ReportIfDue(base::TimePoint now);

 private:
  const Authenticator* const authenticator_;
  Replica* const replica_;
  base::TimePoint due_ = base::TimePoint::min();
  base::Worker worker_{/*lull=*/{}};
};

}  // namespace server
