// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import dev.datum.client.applicationspb.Health;
import dev.datum.client.applicationspb.ReportRequest;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** Counts the application's requests, so that a rollout can compare its trial with the past. */
final class Requests {
  // Requests from before a trial lose half their weight in this time, unless they are few.
  private static final long HALF_LIFE_NANOS = TimeUnit.SECONDS.toNanos(30);
  private static final long KEPT = 40;

  private final AtomicLong served = new AtomicLong();
  private final AtomicLong failed = new AtomicLong();
  private long halvedAt = System.nanoTime();

  /** Any thread may call this method. */
  void count(boolean hasFailed) {
    (hasFailed ? failed : served).incrementAndGet();
  }

  /** Moves the requests since the last call into the report. */
  void addTo(ReportRequest.Builder report) {
    boolean isTrial = report.getRollout() != 0;
    Health.Builder health = isTrial ? report.getDuringBuilder() : report.getBeforeBuilder();
    long now = System.nanoTime();
    if (!isTrial && health.getRequests() >= KEPT && now - halvedAt >= HALF_LIFE_NANOS) {
      health.setRequests(health.getRequests() / 2);
      health.setFailedRequests(health.getFailedRequests() / 2);
      halvedAt = now;
    }
    long failures = failed.getAndSet(0);
    health.setFailedRequests(health.getFailedRequests() + failures);
    health.setRequests(health.getRequests() + failures + served.getAndSet(0));
  }
}
