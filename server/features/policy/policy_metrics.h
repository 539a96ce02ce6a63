// SPDX-License-Identifier: Apache-2.0
//
// policy_metrics.h: the metrics of policies and proposals.
//
// Threads: any.

#pragma once

#include "server/metrics/page.h"
#include "store/kv_machine.h"

namespace server {

// Without `machine`, the metrics have no values.
void WritePolicyMetrics(const store::KvMachine* machine, MetricsPage* page);

}  // namespace server
