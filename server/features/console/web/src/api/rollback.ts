// SPDX-License-Identifier: Apache-2.0
//
// Asks the server for the plan that makes keys as they were.

import { type Bytes, fromBase64, shown } from "../data/bytes";
import { type Plan } from "../data/plan";
import { type KeyRange, prefixOf } from "../data/range";
import { isSealed } from "../data/sealed";
import { t } from "../language/translate";
import { call, toWire } from "./call";
import { type Edit, type Moment, checkSize } from "./keys";
import { surprisesOfPrefix } from "./surprises";

const SKIPS = { LEASE_ENDED: "leaseEnded", NOT_RETAINED: "notRetained" } as const;

interface WirePlan {
  revision?: string;
  planned_at?: string;
  lacks_deleted_keys?: boolean;
  next?: string;
  steps?: {
    edit: Partial<Edit> & { mod_revision?: string };
    skip?: keyof typeof SKIPS;
    present_lease?: string;
    present_value?: string;
  }[];
}

/** With `without_lease`, a key whose lease has ended comes back without one. */
export async function planRollback(
  range: KeyRange,
  to: Moment,
  without_lease: boolean,
): Promise<Plan> {
  const plan: Plan = { steps: [], unchanged: 0, incomplete: false, edits: [] };
  const datums = new Map<Bytes, { lease: string }>();
  const request = { ...toWire(range), without_lease, with_present_values: true };
  let answer: WirePlan = {};
  let bytes = 0;
  do {
    const { next: page, planned_at } = answer;
    const at = page ? { revision: answer.revision } : to;
    answer = await call<WirePlan>("/datum/v1/rollback/plan", { ...request, at, page, planned_at });
    plan.incomplete ||= answer.lacks_deleted_keys ?? false;
    for (const { edit, skip, present_lease = "0", present_value } of answer.steps ?? []) {
      const { action = "PUT", mod_revision: revision = "0", lease } = edit;
      const key = fromBase64(edit.key);
      const before = revision === "0" ? undefined : fromBase64(present_value);
      const after = action === "PUT" ? fromBase64(edit.value) : undefined;
      const kind = after === undefined ? "delete" : before === undefined ? "add" : "change";
      if (before !== undefined) datums.set(key, { lease: present_lease });
      plan.edits.push({ key, action, revision, value: after, lease });
      if (action === "CHECK" && !skip) plan.unchanged++;
      else plan.steps.push({ key, kind: skip ? SKIPS[skip] : kind, before, after });
      bytes += key.length + Math.max(before?.length ?? 0, after?.length ?? 0);
    }
    checkSize(range, plan.edits.length, bytes);
  } while (answer.next);
  const prefix = range.end ? prefixOf(range) : undefined;
  if (prefix !== undefined) plan.guard = { prefix, revision: answer.planned_at ?? "0" };
  const secrets = plan.steps
    .filter(({ after }) => isSealed(after))
    .map(({ key }) =>
      t("{key} gets an old secret, which may no longer work.", { key: shown(key) }),
    );
  return { ...plan, surprises: [...surprisesOfPrefix(plan, { datums }), ...secrets] };
}
