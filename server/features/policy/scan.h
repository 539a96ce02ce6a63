// SPDX-License-Identifier: Apache-2.0
//
// scan.h: finds the present keys that break a policy, one bounded page at a time.
//
// Threads: any, but no event loop. Errors: those of the view's reads.

#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "proto/policy.pb.h"
#include "server/features/policy/value_validator.h"
#include "store/kv/view.h"

namespace server::policy {

// `validator` has only the request's policy. The page also ends when `is_late` returns true.
absl::Status ScanKeys(const store::View& view, const ValueValidator& validator,
                      const datum::policy::ScanRequest& request, absl::FunctionRef<bool()> is_late,
                      datum::policy::ScanResponse* response);

}  // namespace server::policy
