// SPDX-License-Identifier: Apache-2.0
//
// What the members report, as the gateway writes it (proto/console.proto, applications.proto).

import { type Bytes, toBase64 } from "../data/bytes";
import { type WireRange, call } from "./call";

// The member waits less than a second for the others.
const TIMEOUT_MS = 5000;

export interface Source {
  id: string;
  name?: string;
  /** Undefined if it has answered. */
  outcome?: "UNREACHABLE" | "TOO_OLD";
}

export interface Watcher {
  client?: string;
  user?: string;
  user_agent?: string;
  range?: WireRange;
  sent_revision?: string;
  nacos_md5?: string;
}

export interface MemberWatchers {
  source: Source;
  watchers?: Watcher[];
  count?: string;
}

async function askMembers<Member>(path: string, key: Bytes): Promise<Member[]> {
  return (await call<{ members?: Member[] }>(path, { key: toBase64(key) })).members ?? [];
}

export function readWatchers(key: Bytes): Promise<MemberWatchers[]> {
  return askMembers("/datum/v1/watchers", key);
}

export interface Application {
  report: {
    name?: string;
    accepted_revision?: string;
    refused_revision?: string;
    refusal?: string;
    needs_restart?: string;
    rollout?: string;
    tried_ms?: string;
    trial_failure?: string;
  };
  client?: string;
  user?: string;
  is_partial?: boolean;
}

export interface MemberApplications extends Source {
  applications?: Application[];
  left_out?: string;
}

export function readApplications(key: Bytes): Promise<MemberApplications[]> {
  return askMembers("/datum/v1/applications/list", key);
}

export interface RaftState {
  /** Undefined for a follower. */
  role?: "PRE_CANDIDATE" | "CANDIDATE" | "LEADER";
  term?: string;
  voted_for?: string;
  leader?: string;
}

export interface MemberReport extends RaftState {
  last_index?: string;
  commit_index?: string;
  applied_index?: string;
  revision?: string;
  leader_due_ms?: string;
  heartbeat_due_ms?: string;
  leader_due_ms_max?: string;
  heartbeat_due_ms_max?: string;
  abstaining?: boolean;
  state_is_lost?: boolean;
  size_bytes?: string;
  quota_bytes?: string;
  disk_free_bytes?: string;
  memory_bytes?: string;
  memory_bytes_max?: string;
  version?: string;
  uptime_ms?: string;
  events?: (RaftState & { ago_ms?: string; number: string })[];
}

export interface ClusterMember {
  source: Source;
  is_learner?: boolean;
  client_urls?: string[];
  peer_urls?: string[];
  report?: MemberReport;
}

export interface Cluster {
  cluster_id?: string;
  member_id?: string;
  members?: ClusterMember[];
}

export function readCluster(): Promise<Cluster> {
  return call("/datum/v1/cluster", {}, TIMEOUT_MS);
}

export interface MemberHealth {
  source: Source;
  samples?: {
    ago_ms?: string;
    reads_per_second?: number;
    writes_per_second?: number;
    latency_p50_ms?: number;
    latency_p99_ms?: number;
  }[];
  backups?: { interval_ms?: string; last_success_at_ms?: string; failures?: string };
  certificates?: { flag: string; expires_at_ms?: string }[];
  size_bytes?: string;
  quota_bytes?: string;
}

export interface Health {
  members?: MemberHealth[];
  alarms?: { member_id?: string; type: string }[];
  prefixes?: { prefix?: string; bytes?: string; keys?: string }[];
  lease_count?: string;
  leases?: string[];
}

export function readHealth(): Promise<Health> {
  return call("/datum/v1/health", {}, TIMEOUT_MS);
}
