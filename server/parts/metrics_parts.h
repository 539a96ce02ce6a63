// SPDX-License-Identifier: Apache-2.0
//
// metrics_parts.h: gives the metrics access to the other parts of the server.

#pragma once

#include "server/http/health.h"
#include "server/metrics/server_metrics.h"
#include "server/parts/archiving.h"
#include "server/parts/client_calls.h"
#include "server/parts/listeners.h"
#include "server/parts/local_member.h"
#include "server/parts/services.h"

namespace server {

// All arguments must outlive the result.
ServerMetrics::Parts MetricsPartsOf(const LocalMember* member, const ClientCalls* calls,
                                    const Services* services, const Archiving* archiving,
                                    const Listeners* listeners, const HealthHandlers* probes);

}  // namespace server
