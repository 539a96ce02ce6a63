// SPDX-License-Identifier: Apache-2.0
//
// Changes that wait for approval (proto/policy.proto).

import { fromBase64 } from "../data/bytes";
import { type Step } from "../data/plan";
import { call } from "./call";
import { type Write, wireOfWrite } from "./keys";
import { mayPass } from "./queries";

// Long enough for an election.
const PERSISTENCE_MS = 30_000;
const PAUSE_MS = 500;

/** A proposal is no key, so no watch tells of it. */
export const POLLED = { refetchInterval: 3000 } as const;

export type Outcome = "WRITTEN" | "REJECTED" | "WITHDRAWN" | "EXPIRED" | "OUTDATED";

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
}

/** The server lets each of these calls be repeated, so a lost answer need not worry a person. */
async function act(verb: string, request: object): Promise<Proposal> {
  const deadline = Date.now() + PERSISTENCE_MS;
  for (;;) {
    try {
      return (await call<{ proposal: Proposal }>(`/datum/v1/proposal/${verb}`, request)).proposal;
    } catch (error) {
      if (!mayPass(error) || Date.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

/** Drops leases, because the end of one would delete a key without a review. */
export function propose({ edits }: Write, message: string): Promise<Proposal> {
  // A review takes time, in which the other keys of the folder may change.
  const lasting = edits
    .filter(({ action }) => action !== "CHECK")
    .map((edit) => ({ ...edit, lease: undefined }));
  return act("propose", { plan: { ...wireOfWrite({ edits: lasting }), message } });
}

export function approve({ id, digest }: Proposal): Promise<Proposal> {
  return act("approve", { id, digest });
}

export async function closeProposal(
  verb: "reject" | "withdraw",
  id: string,
  reason: string,
): Promise<void> {
  await act(verb, { id, reason });
}

export async function listProposals(): Promise<Proposal[]> {
  const answer = await call<{ proposals?: Proposal[] }>("/datum/v1/proposal/list", {
    with_closed: true,
  });
  return answer.proposals ?? [];
}

export interface ProposalContent {
  proposal: Proposal;
  /** Those of a closed proposal have no values. */
  steps: Step[];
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
  return { proposal, steps: changes.map(stepOf), conflict };
}
