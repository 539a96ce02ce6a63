// SPDX-License-Identifier: Apache-2.0
//
// The plan that makes keys as they were. It follows the rules of `datumctl rollback`.

import { type Bytes } from "../data/bytes";
import { type Plan, type Wish, planOf } from "../data/plan";
import { type KeyRange, prefixOf } from "../data/range";
import { surprisesOfPrefix } from "../data/surprises";
import { type Moment, readKeys, readLease } from "./keys";

/** With `withoutLease`, a key whose lease has ended comes back without one. */
export async function planRollback(
  range: KeyRange,
  to: Moment,
  withoutLease: boolean,
): Promise<Plan> {
  const old = await readKeys(range, to);
  const wishes = new Map<Bytes, Wish>(old.notRetained.map((key) => [key, "notRetained"]));
  const lives = new Map([["0", true]]);
  for (const { key, value, lease } of old.datums.values()) {
    if (!lives.has(lease)) lives.set(lease, (await readLease(lease)).secondsLeft >= 0);
    if (lives.get(lease)) wishes.set(key, { value, lease });
    else wishes.set(key, withoutLease ? { value, lease: "0" } : "leaseEnded");
  }
  if (!range.end && !wishes.has(range.key)) {
    wishes.set(range.key, old.lacksDeletedKeys ? "notRetained" : "delete");
  }
  const present = await readKeys(range);
  const plan = planOf(wishes, present, range.end ? prefixOf(range) : undefined);
  return {
    ...plan,
    surprises: surprisesOfPrefix(plan, present),
    incomplete: Boolean(range.end) && old.lacksDeletedKeys,
  };
}
