// SPDX-License-Identifier: Apache-2.0
//
// Changes that wait for approval, or that applications try first (proto/policy.proto).

import { fromBase64 } from "../data/bytes";
import { type Step } from "../data/plan";
import { call } from "./call";
import { sessionNumber } from "./credentials";
import { type Write, wireOfWrite } from "./keys";
import { mayPass } from "./queries";
import { type Application } from "./reports";
import { type Delivery, type Progress, type Rollout, type Wait } from "./rollouts";

// Long enough for an election.
const PERSISTENCE_MS = 30_000;
const PAUSE_MS = 500;
const REMEMBERED_MAX = 8;

/** A proposal is no key, so no watch tells of it. */
export const POLLED = { refetchInterval: 3000 } as const;
export const LIVE_MS = 1000;

export type Outcome =
  "WRITTEN" | "REJECTED" | "WITHDRAWN" | "EXPIRED" | "OUTDATED" | "FAILED" | "ABORTED";

export interface Proposal {
  id: string;
  /** Undefined while it is open. */
  state?: Outcome;
  author?: string;
  message?: string;
  digest: string;
  proposed_at_ms: string;
  expires_at_ms: string;
  approvers?: string[];
  approvals_needed?: number;
  change_count: number;
  /** In base64. */
  common_prefix?: string;
  closed_by?: string;
  reason?: string;
  revision?: string;
  waits_for_me?: boolean;
  may_reject?: boolean;
  may_withdraw?: boolean;
  is_mine?: boolean;
  may_steer?: boolean;
  may_promote?: boolean;
  rollout?: Rollout;
  wait?: Wait;
}

export function isRolling({ state, rollout }: Proposal): boolean {
  return !state && Boolean(rollout?.has_begun);
}

const remembered = new Map<string, Step[]>();
sessionNumber.subscribe(() => remembered.clear());

/** The server drops the values of a closed proposal, but its author needs them to mend it. */
export function rememberSteps({ digest }: Proposal, steps: Step[]): void {
  remembered.set(
    digest,
    steps.filter(({ kind }) => ["add", "change", "delete"].includes(kind)),
  );
  for (const old of [...remembered.keys()].slice(0, -REMEMBERED_MAX)) remembered.delete(old);
}

/** Repeats a call whose answer is lost, unless that could hand values to further applications. */
async function act(route: string, request: object, repeats = true): Promise<Proposal> {
  const deadline = Date.now() + PERSISTENCE_MS;
  for (;;) {
    try {
      return (await call<{ proposal: Proposal }>(`/datum/v1/${route}`, request)).proposal;
    } catch (error) {
      if (!repeats || !mayPass(error) || Date.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

/** Drops leases, because the end of one would delete a key without a review. */
export function propose(
  { edits }: Write,
  message: string,
  { strategy, wait }: Delivery,
  needsReview: boolean,
): Promise<Proposal> {
  // A review takes time, in which the other keys of the folder may change.
  const lasting = edits
    .filter(({ action }) => action !== "CHECK")
    .map((edit) => ({ ...edit, lease: undefined }));
  const proposal = { plan: { ...wireOfWrite({ edits: lasting }), message, wait } };
  return strategy
    ? act("rollout/start", { proposal, strategy, needs_review: needsReview }, needsReview)
    : act("proposal/propose", proposal);
}

export function approve({ id, digest }: Proposal, wait?: Wait): Promise<Proposal> {
  return act("proposal/approve", { id, digest, wait });
}

export async function steer(
  id: string,
  action: "PAUSE" | "RESUME" | "PROMOTE" | "ABORT",
  details?: { stage: number } | { reason: string },
): Promise<void> {
  await act("rollout/steer", { id, action, ...details }, action !== "RESUME");
}

export interface RolloutReport {
  proposal: Proposal;
  progress?: Progress;
  culprit?: Application;
}

export function readProgress(id: string): Promise<RolloutReport> {
  return call("/datum/v1/rollout/progress", { id });
}

export async function closeProposal(
  verb: "reject" | "withdraw" | "abort",
  id: string,
  reason: string,
): Promise<void> {
  await (verb === "abort"
    ? steer(id, "ABORT", { reason })
    : act(`proposal/${verb}`, { id, reason }));
}

export async function listProposals(): Promise<Proposal[]> {
  const answer = await call<{ proposals?: Proposal[] }>("/datum/v1/proposal/list", {
    with_closed: true,
  });
  return answer.proposals ?? [];
}

export interface ProposalContent {
  proposal: Proposal;
  steps: Step[];
  hasValues: boolean;
  /** Why it cannot be written any more. */
  conflict?: string;
}

interface WireProposedChange {
  edit: { key: string; action?: string; value?: string; mod_revision?: string };
  present_value?: string;
  lacks_present_value?: boolean;
}

function stepOf({ edit, present_value, lacks_present_value }: WireProposedChange): Step {
  const key = fromBase64(edit.key);
  const present = { before: fromBase64(present_value), lacksBefore: lacks_present_value };
  if (edit.action === "DELETE") return { key, kind: "delete", ...present };
  const after = fromBase64(edit.value);
  return edit.mod_revision
    ? { key, kind: "change", ...present, after }
    : { key, kind: "add", after };
}

export async function showProposal(id: string): Promise<ProposalContent> {
  const {
    proposal,
    changes = [],
    conflict,
  } = await call<{ proposal: Proposal; changes?: WireProposedChange[]; conflict?: string }>(
    "/datum/v1/proposal/show",
    { id },
  );
  const steps = changes.map(stepOf);
  // After a conflict, the present values are not those that the author has changed.
  if (!proposal.state && !conflict) rememberSteps(proposal, steps);
  const known = proposal.state && !proposal.revision ? remembered.get(proposal.digest) : undefined;
  return {
    proposal,
    steps: known ?? steps,
    hasValues: !proposal.state || Boolean(known),
    conflict,
  };
}
