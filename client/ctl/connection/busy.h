// SPDX-License-Identifier: Apache-2.0
//
// busy.h: calls that a limit of requests refuses, or that get no answer.

#pragma once

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"

namespace client {

// True if the cluster has not answered, so a write may or may not have happened.
inline bool IsInDoubt(const absl::Status& call) {
  return absl::IsUnavailable(call) || absl::IsDeadlineExceeded(call);
}

inline bool IsOverRequestLimit(const absl::Status& status) {
  return absl::IsResourceExhausted(status) && absl::EndsWith(status.message(), " a second");
}

// Repeats a call for 5 s while a limit refuses it. Earlier calls of the command, or the polls of
// another one, may have used up a limit of requests. A `call` with several needs a second's pause.
auto WhileBusy(absl::Duration pause, const auto& call) {
  for (absl::Duration left = absl::Seconds(5);; left -= pause) {
    auto result = call();
    if (left < pause || !absl::IsResourceExhausted(result.status())) return result;
    absl::SleepFor(pause);
  }
}

}  // namespace client
