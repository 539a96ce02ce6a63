// SPDX-License-Identifier: Apache-2.0
//
// archive_metrics.h: the metrics of the archive and of a standby.
//
// Threads: any.

#pragma once

#include "proto/archive.pb.h"
#include "server/metrics/page.h"

namespace server {

void WriteArchiveMetrics(const datum::archive::StatusResponse& status, MetricsPage* page);

}  // namespace server
