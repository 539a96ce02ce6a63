// SPDX-License-Identifier: Apache-2.0
//
// dry_run.h: says what a start would do (--dry-run). It takes the steps that change the directory
// on a temporary copy, so that it ends as the start would.
//
// Threads: one. Errors: those of RunStart.

#pragma once

#include <ostream>

#include "absl/status/status.h"
#include "server/start/host/local_host.h"

namespace server::start {

absl::Status DescribeStart(const Surroundings& around, std::ostream* out);

}  // namespace server::start
