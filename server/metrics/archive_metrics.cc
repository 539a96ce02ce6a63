// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/archive_metrics.h"

#include <cstdint>

namespace server {

void WriteArchiveMetrics(const datum::archive::StatusResponse& status, MetricsPage* page) {
  const bool archives = status.role() == datum::archive::StatusResponse::PRIMARY;
  const bool follows = status.role() == datum::archive::StatusResponse::STANDBY;
  const auto add = [](bool exists, auto value, MetricsPage::Metric metric) {
    if (exists) metric.Add(static_cast<double>(value));
  };
  const auto seconds = [](int64_t ms) { return static_cast<double>(ms) / 1000; };
  add(archives, seconds(status.lag_ms()),
      page->Gauge("datum_archive_lag_seconds",
                  "How long the oldest applied entry has waited for `--archive-url`."));
  add(archives, seconds(status.recoverable_from_ms()),
      page->Gauge("datum_archive_recoverable_from_seconds",
                  "The archive can restore each moment from this Unix time on. 0 while its newest "
                  "log has no full backup."));
  add(archives, seconds(status.time_ms()),
      page->Gauge("datum_archive_recoverable_to_seconds",
                  "The newest moment in the archive, in Unix time."));
  add(archives && status.timeline() != 0, status.gaps(),
      page->Gauge("datum_archive_gaps", "Gaps in the log of this cluster's timeline."));
  const bool verifies = archives && status.timeline() != 0 && status.verify_interval_ms() != 0;
  add(verifies, seconds(status.verified_at_ms()),
      page->Gauge("datum_archive_verified_at_seconds",
                  "When the cluster has last read its whole archive without a fault, in Unix time. "
                  "0: never."));
  add(verifies, seconds(status.verify_interval_ms()),
      page->Gauge("datum_archive_verify_interval_seconds", "--archive-verify-interval."));
  add(verifies, !status.damage().empty(),
      page->Gauge("datum_archive_damaged",
                  "1 if the last reading of the whole archive has found a fault."));
  add(archives || follows, status.failures(),
      page->Counter("datum_archive_failures_total",
                    "Attempts to write or follow the archive that failed."));
  add(follows, seconds(status.lag_ms()),
      page->Gauge("datum_standby_lag_seconds",
                  "How stale this standby may be. Only a standby has it."));
  add(true, status.fenced(),
      page->Gauge("datum_fenced",
                  "1 if this cluster takes no writes, because another one takes its place."));
}

}  // namespace server
