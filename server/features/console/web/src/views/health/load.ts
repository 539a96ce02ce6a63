// SPDX-License-Identifier: Apache-2.0
//
// Joins the members' samples to the load of the cluster.

import { type MemberHealth } from "../../api/reports";

const SAMPLE_MS = 10_000;

type Line = (number | null)[];

export interface Load {
  /** Seconds since 1970. */
  times: number[];
  reads: Line;
  writes: Line;
  /** Percentiles cannot be added, so these are of the slowest member. Null without calls. */
  p50: Line;
  p99: Line;
}

export function loadOf(members: MemberHealth[], now: number): Load {
  // Members end their samples at different moments. Counted from the newest, they are in step.
  const length = Math.max(0, ...members.map(({ samples = [] }) => samples.length));
  const rows = Array.from({ length }, (_, index) =>
    members.flatMap(({ samples = [] }) => samples[samples.length - length + index] ?? []),
  );
  const sum = (field: "reads_per_second" | "writes_per_second"): Line =>
    rows.map((row) => row.reduce((total, one) => total + (one[field] ?? 0), 0));
  const slowest = (field: "latency_p50_ms" | "latency_p99_ms"): Line =>
    rows.map((row) => Math.max(...row.map((one) => one[field] ?? 0)) || null);
  return {
    times: rows.map((_, index) => (now - (length - 1 - index) * SAMPLE_MS) / 1000),
    reads: sum("reads_per_second"),
    writes: sum("writes_per_second"),
    p50: slowest("latency_p50_ms"),
    p99: slowest("latency_p99_ms"),
  };
}
