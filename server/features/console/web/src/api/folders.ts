// SPDX-License-Identifier: Apache-2.0
//
// Plans for all keys of a prefix, and the comparison of two prefixes.

import { type Bytes, join, shown, slice } from "../data/bytes";
import { type Plan, type Step, type Wish, planOf } from "../data/plan";
import { withPrefix } from "../data/range";
import { t } from "../language/translate";
import { type Snapshot, readKeys } from "./keys";
import { surprisesOfLeases, surprisesOfPrefix } from "./surprises";

async function readExisting(prefix: Bytes): Promise<Snapshot> {
  const keys = await readKeys(withPrefix(prefix));
  if (keys.datums.size === 0) throw new Error(t("No key has this prefix."));
  return keys;
}

async function readSource(from: Bytes, to: Bytes): Promise<Snapshot> {
  if (from.startsWith(to) || to.startsWith(from))
    throw new Error(t("One of the prefixes contains the other."));
  return readExisting(from);
}

function planRemoval(prefix: Bytes, present: Snapshot): Plan {
  const plan = planOf(new Map(), present, prefix);
  return { ...plan, surprises: surprisesOfLeases(plan, present) };
}

export async function planDeletion(prefix: Bytes): Promise<Plan> {
  return planRemoval(prefix, await readExisting(prefix));
}

/** A copy gets the lease of its original, because nobody else would delete it. */
export async function planCopy(from: Bytes, to: Bytes, renames: boolean): Promise<Plan> {
  const source = await readSource(from, to);
  const wishes = new Map(
    [...source.datums].map(([key, datum]) => [join(to, slice(key, from.length)), datum]),
  );
  const copy = planOf(wishes, await readKeys(withPrefix(to)));
  const surprises = copy.steps
    .filter(({ kind }) => kind === "change")
    .map(({ key }) => t("{key} exists, and is replaced.", { key: shown(key) }));
  if (!renames) return { ...copy, surprises };
  const removal = planRemoval(from, source);
  return {
    ...copy,
    steps: [...copy.steps, ...removal.steps].sort((a, b) => (a.key < b.key ? -1 : 1)),
    edits: [...copy.edits, ...removal.edits],
    guard: removal.guard,
    surprises: surprises.concat(removal.surprises ?? []),
  };
}

/** From staging to production. Keys with a lease belong to running programs, and stay behind. */
export async function planPromotion(from: Bytes, to: Bytes, prunes: boolean): Promise<Plan> {
  const { datums } = await readSource(from, to);
  const wishes = new Map<Bytes, Wish>(
    [...datums].map(([key, { value, lease }]) => [
      join(to, slice(key, from.length)),
      lease === "0" ? { value } : "leased",
    ]),
  );
  const present = await readKeys(withPrefix(to));
  const plan = planOf(wishes, present, prunes ? to : undefined);
  return { ...plan, surprises: surprisesOfPrefix(plan, present) };
}

/** Reads both at one revision. The keys of the steps leave out the prefixes. */
export async function compare(
  left: Bytes,
  right: Bytes,
): Promise<{ steps: Step[]; equal: number }> {
  const before = await readExisting(left);
  const after = await readKeys(withPrefix(right), { revision: before.revision });
  const wishes = new Map(
    [...after.datums].map(([key, { value }]) => [join(left, slice(key, right.length)), { value }]),
  );
  const { steps, unchanged } = planOf(wishes, before, left);
  return {
    steps: steps.map((step) => ({ ...step, key: slice(step.key, left.length) })),
    equal: unchanged,
  };
}
