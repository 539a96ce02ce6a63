// SPDX-License-Identifier: Apache-2.0
//
// seats.h: pure functions about the seats of a stage. A seat is a Canary in the rollout's record.
// It outlasts its application, and passes to another instance of the same kind.

#pragma once

#include "proto/applications.pb.h"
#include "store/policy/policy_state.h"
#include "store/policy/stages.h"

namespace server {

// Without `has_seats`, the seat has only what members before kFormatOfSeats know.
datum::policy::Canary SeatOf(const datum::applications::Application& application,
                             const store::Strategy& strategy, int stage, bool has_seats = true);

// True if the application has the program and the prefixes of the seat, and the stage's label if
// the seat has it.
bool FitsSeat(const datum::applications::ReportRequest& report, const datum::policy::Canary& seat,
              const store::Strategy& strategy);

// True if only an application that starts can try the change on this seat, and may take it now.
inline bool AwaitsStart(const datum::policy::Canary& seat) {
  return seat.awaits_start() || (seat.has_started() && seat.state() == seat.STOPPED);
}

bool HasSeatForStart(const store::PolicyState& state,
                     const datum::applications::ReportRequest& report);

// True if a larger share of the requests fails during the trial than before, beyond chance.
bool FailsMoreRequests(const datum::applications::Health& before,
                       const datum::applications::Health& during);

}  // namespace server
