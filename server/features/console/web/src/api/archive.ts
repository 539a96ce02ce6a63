// SPDX-License-Identifier: Apache-2.0
//
// What this server knows of its archive, and whether it takes writes (proto/archive.proto).

import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import { call } from "./call";

const POLL_MS = 2000;
const TIMEOUT_MS = 5000;
// As in the alerts DatumArchiveBehind and DatumStandbyBehind.
const BEHIND_SECONDS = 60;

export interface ArchiveStatus {
  /** Undefined without an archive. */
  role?: "PRIMARY" | "STANDBY";
  fenced?: boolean;
  url?: string;
  error?: string;
  timeline?: number;
  encrypted?: boolean;
  revision?: string;
  time_ms?: string;
  lag_ms?: string;
  recoverable_from_revision?: string;
  recoverable_from_ms?: string;
  gaps?: string;
  damage?: string;
}

export type Mode = "inCharge" | "standby" | "fenced";

export function modeOf(status: ArchiveStatus = {}): Mode {
  if (status.role === "STANDBY") return "standby";
  return status.fenced ? "fenced" : "inCharge";
}

export function lagSeconds(status: ArchiveStatus): number {
  return Number(status.lag_ms ?? 0) / 1000;
}

export function isBehind(status: ArchiveStatus): boolean {
  return lagSeconds(status) > BEHIND_SECONDS;
}

/**
 * A cluster in charge is polled only for a `live` view, so that an idle page makes no calls. Other
 * views learn of a fence when their watch ends or a write fails.
 */
export function useArchive({ live = false } = {}): UseQueryResult<ArchiveStatus> {
  return useQuery({
    queryKey: ["archive"],
    queryFn: () => call<ArchiveStatus>("/datum/v1/archive/status", {}, TIMEOUT_MS),
    refetchOnMount: ({ state }) => live && state.data?.role !== undefined,
    refetchInterval: ({ state: { data } }) =>
      !data || modeOf(data) !== "inCharge" || (live && data.role) ? POLL_MS : false,
  });
}
