// SPDX-License-Identifier: Apache-2.0
//
// What the page remembers of each member: the events of its core, on the page's clock. So the past
// of a member stays visible when it is gone or has restarted.

import { type Cluster, type ClusterMember, type RaftState } from "../../api/reports";

export interface Mark {
  at: number;
  /** Undefined while the member does not answer. */
  state?: RaftState;
  kind: "event" | "start" | "silent" | "back";
}

export interface Track {
  /** Oldest first. */
  marks: Mark[];
  lastNumber: number;
  startedAt: number;
}

export type Tracks = ReadonlyMap<string, Track>;

const MARKS_MAX = 512;
// Reports take different times to arrive, so the start that they imply varies by this much.
const JITTER_MS = 1500;

function follow(track: Track | undefined, { report }: ClusterMember, now: number): Track {
  const marks = track?.marks.slice(-MARKS_MAX) ?? [];
  const wasSilent = marks.at(-1)?.kind === "silent";
  if (!report) {
    if (!wasSilent) marks.push({ at: now, kind: "silent" });
    return { lastNumber: 0, startedAt: 0, ...track, marks };
  }
  const events = report.events ?? [];
  const startedAt = now - Number(report.uptime_ms ?? 0);
  const lastNumber = Number(events.at(-1)?.number ?? 0);
  const isSameRun =
    track && lastNumber >= track.lastNumber && startedAt < track.startedAt + JITTER_MS;
  for (const event of events) {
    if (isSameRun && Number(event.number) <= track.lastNumber) continue;
    const kind = event.number === "1" ? "start" : "event";
    marks.push({ at: now - Number(event.ago_ms ?? 0), state: event, kind });
  }
  marks.sort((left, right) => left.at - right.at);
  if (marks.at(-1)?.kind === "silent") {
    marks.push({ at: now, state: { ...report, events: undefined } as RaftState, kind: "back" });
  }
  return { marks, lastNumber, startedAt };
}

export function followAll(tracks: Tracks | undefined, cluster: Cluster, now: number): Tracks {
  const members = cluster.members ?? [];
  return new Map(
    members.map((one) => [one.source.id, follow(tracks?.get(one.source.id), one, now)]),
  );
}
