// SPDX-License-Identifier: Apache-2.0
//
// A plan is a change of many keys that a person sees before it is written as one revision.

import { type Datum, type Edit, type Snapshot, type Write } from "../api/keys";
import { size } from "../language/format";
import { t } from "../language/translate";
import { type Bytes, shown } from "./bytes";

/** Why a key stays as it is. */
type Skip = "leased" | "leaseEnded" | "notRetained" | "excluded";

export interface Step {
  key: Bytes;
  kind: "add" | "change" | "delete" | Skip;
  before?: Bytes;
  /** The key has a value, but `before` is empty because of its size. */
  lacksBefore?: boolean;
  after?: Bytes;
}

export interface Plan extends Write {
  /** Sorted by key. */
  steps: Step[];
  unchanged: number;
  /** Keys that were deleted long ago may be missing. */
  incomplete: boolean;
  /** See surprises.ts. */
  surprises?: string[];
}

/** What a key must become. Without a lease, it keeps the one that it has. */
export type Wish = { value: Bytes; lease?: string } | "delete" | Skip;

function kindOf(wish: Wish, now: Datum | undefined): Step["kind"] | undefined {
  if (wish === "delete") return now && "delete";
  if (typeof wish === "string") return wish;
  if (!now) return "add";
  return now.value === wish.value && now.lease === (wish.lease ?? now.lease) ? undefined : "change";
}

/** With `ownedPrefix`, keys without a wish are deleted, and a new key there is a conflict. */
export function planOf(wishes: Map<Bytes, Wish>, present: Snapshot, ownedPrefix?: Bytes): Plan {
  const plan: Plan = { steps: [], unchanged: 0, incomplete: false, edits: [] };
  const keys = new Set(wishes.keys());
  if (ownedPrefix !== undefined) {
    for (const key of present.datums.keys()) keys.add(key);
    plan.guard = { prefix: ownedPrefix, revision: present.revision };
  }
  for (const key of [...keys].sort()) {
    const wish = wishes.get(key) ?? "delete";
    const now = present.datums.get(key);
    const kind = kindOf(wish, now);
    const put = kind && typeof wish === "object" ? wish : undefined;
    const revision = now?.revision ?? "0";
    if (put) {
      const lease = put.lease ?? now?.lease;
      plan.edits.push({ key, action: "PUT", revision, value: put.value, lease });
    } else if (now || kind !== "excluded") {
      plan.edits.push({ key, action: kind === "delete" ? "DELETE" : "CHECK", revision });
    }
    if (kind) plan.steps.push({ key, kind, before: now?.value, after: put?.value });
    else if (now) plan.unchanged++;
  }
  return plan;
}

export function writesOf(plan: Plan): number {
  return plan.edits.filter((edit) => edit.action !== "CHECK").length;
}

/** What the member accepts for one key with its value, and for all of them. */
export interface Limits {
  editBytes: number;
  applyBytes: number;
}

/** Why the member would refuse the plan for its size. A person learns that in the preview. */
export function excessOf({ edits, guard }: Plan, limits: Limits): string | undefined {
  const bytesOf = ({ key, value }: Edit): number => key.length + (value?.length ?? 0);
  const large = edits.find((edit) => bytesOf(edit) > limits.editBytes);
  if (large) {
    return t("{key} is too large. A key with its value can have {size} (--max-request-bytes).", {
      key: shown(large.key),
      size: size(limits.editBytes),
    });
  }
  const bytes = edits.reduce((sum, edit) => sum + bytesOf(edit), guard?.prefix.length ?? 0);
  if (bytes <= limits.applyBytes) return undefined;
  return t("This change is too large. One revision can write {size}.", {
    size: size(limits.applyBytes),
  });
}
