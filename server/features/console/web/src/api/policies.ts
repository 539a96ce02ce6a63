// SPDX-License-Identifier: Apache-2.0
//
// Policies, and what they say about a change (proto/policy.proto).

import { type Bytes, fromBase64, toBase64 } from "../data/bytes";
import { call } from "./call";
import { type Write, wireOfWrite } from "./keys";
import { type Strategy } from "./rollouts";

const VIOLATIONS_MAX = 100;

export interface Policy {
  prefix: Bytes;
  match?: string;
  syntax?: boolean;
  schema?: string;
  approvals?: number;
  language?: string;
  edition?: string;
  spring?: boolean;
  proposer_roles?: string[];
  approver_roles?: string[];
  recipients?: string[];
  rollout?: Strategy;
}

export interface Violation {
  key: Bytes;
  line?: number;
  path?: string;
  reason: string;
}

type WireViolation = Omit<Violation, "key"> & { key: string };

function violationsOf(all: WireViolation[] = []): Violation[] {
  return all.map((one) => ({ ...one, key: fromBase64(one.key) }));
}

function wireOfPolicy(policy: Policy): object {
  return { ...policy, prefix: toBase64(policy.prefix) };
}

export async function listPolicies(): Promise<Policy[]> {
  const { policies = [] } = await call<{
    policies?: (Omit<Policy, "prefix"> & { prefix?: string })[];
  }>("/datum/v1/policy/list");
  return policies.map((one) => ({ ...one, prefix: fromBase64(one.prefix) }));
}

export async function setPolicy(policy: Policy): Promise<void> {
  await call("/datum/v1/policy/set", { policy: wireOfPolicy(policy), drops_recipients: true });
}

export async function removePolicy({ prefix, match }: Policy): Promise<void> {
  await call("/datum/v1/policy/remove", { prefix: toBase64(prefix), match });
}

export interface Scan {
  violations: Violation[];
  covered: number;
  /** Keys whose language is not known. */
  unchecked: number;
  notes: string[];
  isComplete: boolean;
}

/** Stops when it has found enough to fill a dialog. */
export async function scanKeys(policy: Policy, signal: AbortSignal): Promise<Scan> {
  const scan: Scan = { violations: [], covered: 0, unchecked: 0, notes: [], isComplete: false };
  let page: string | undefined;
  while (!scan.isComplete && scan.violations.length < VIOLATIONS_MAX) {
    signal.throwIfAborted();
    const answer = await call<{
      violations?: WireViolation[];
      covered?: string;
      unchecked?: string;
      schema_notes?: string[];
      next?: string;
    }>("/datum/v1/policy/scan", { policy: wireOfPolicy(policy), page });
    scan.violations.push(...violationsOf(answer.violations));
    scan.covered += Number(answer.covered ?? 0);
    scan.unchecked += Number(answer.unchecked ?? 0);
    scan.notes.push(...(answer.schema_notes ?? []));
    page = answer.next;
    scan.isComplete = !page;
  }
  return scan;
}

/** The ending of the name gives the language. */
export async function checkSyntax(name: Bytes, value: Bytes): Promise<Violation | undefined> {
  const { violation } = await call<{ violation?: WireViolation }>("/datum/v1/policy/syntax", {
    name: toBase64(name),
    value: toBase64(value),
  });
  return violation && violationsOf([violation])[0];
}

/** Empty unless a policy seals the key. */
export async function recipientsOf(key: Bytes): Promise<string[]> {
  const { sealings = [] } = await call<{ sealings?: { recipients: string[] }[] }>(
    "/datum/v1/policy/check",
    { plan: wireOfWrite({ edits: [{ key, action: "CHECK", revision: "0" }] }) },
  );
  return sealings[0]?.recipients ?? [];
}

export interface Verdict {
  violations: Violation[];
  /** 0: it needs no review. */
  approvals: number;
  /** The stages that it must begin with. */
  rollout?: Strategy;
  mayBypass: boolean;
}

export async function checkWrite(write: Write): Promise<Verdict> {
  const answer = await call<{
    violations?: WireViolation[];
    approvals_needed?: number;
    rollout?: Strategy;
    may_bypass?: boolean;
  }>("/datum/v1/policy/check", { plan: wireOfWrite(write) });
  return {
    violations: violationsOf(answer.violations),
    approvals: answer.approvals_needed ?? 0,
    rollout: answer.rollout,
    mayBypass: answer.may_bypass ?? false,
  };
}
