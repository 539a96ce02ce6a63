// SPDX-License-Identifier: Apache-2.0
//
// report.h: what `datumctl inspect` shows. It only collects the cards, with the advice that each
// member's own rules have given. This is a pure function.

#pragma once

#include "absl/status/statusor.h"
#include "proto/inspect.pb.h"
#include "server/start/facts.h"

namespace server::start {

// Errors: PermissionDenied if another member has authentication, and this one has no users to check
// the caller against.
absl::StatusOr<datum::inspect::InspectResponse> ReportOf(const Facts& facts);

}  // namespace server::start
