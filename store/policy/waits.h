// SPDX-License-Identifier: Apache-2.0
//
// waits.h: records that the cluster waits for applications to accept a write, and undoes the write
// if they refuse it.
//
// The undo is planned before the write, so it needs no history. It can only bring back what the
// keys had just before, and so it passes schemas, reviews and stages.
//
// Threads: the apply thread. Errors: as in review.h.

#pragma once

#include "absl/status/status.h"
#include "store/kv/lease.h"
#include "store/policy/review.h"

namespace store {

inline constexpr size_t kUndoBytesMax = 8 << 20;

// Requires: `plan` has passed all checks, and is written next. Errors: kTooManyWaits.
absl::Status BeginWait(const Review::Parts& parts, const etcdserverpb::TxnRequest& plan,
                       const datum::config::Wait& wait, const Caller& author,
                       const std::string& bypass_reason);

// Notes the leader's verdict, and undoes a refused change if the wait says so.
absl::StatusOr<datum::policy::Outcome> JudgeWait(const Review::Parts& parts,
                                                 const LeaseTable& leases,
                                                 const datum::policy::WaitStep& step,
                                                 Review::WritePlan write);

}  // namespace store
