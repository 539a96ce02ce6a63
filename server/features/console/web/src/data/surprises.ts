// SPDX-License-Identifier: Apache-2.0
//
// The warnings that a person must confirm before a plan is written, as in `datumctl`.

import { t } from "../language/translate";
import { type Bytes, shown } from "./bytes";
import { type Plan } from "./plan";
import { asFolder } from "./range";

interface Present {
  datums: ReadonlyMap<Bytes, { lease: string }>;
}

export function surprisesOfLeases({ steps }: Plan, present: Present): string[] {
  return steps
    .filter(({ key, kind }) => kind === "delete" && present.datums.get(key)?.lease !== "0")
    .map(({ key }) => t("A program holds {key} by a lease.", { key: shown(key) }));
}

/** For a plan that makes a prefix like some files, or like its past. */
export function surprisesOfPrefix(plan: Plan, present: Present): string[] {
  if (!plan.guard) return [];
  const { prefix } = plan.guard;
  const surprises = surprisesOfLeases(plan, present);
  const [count, all] = [
    plan.steps.filter(({ kind }) => kind === "delete").length,
    present.datums.size,
  ];
  if (2 * count > all) surprises.push(t("This deletes {count} of {all} keys.", { count, all }));
  const sibling = plan.steps.find(({ key }) => !`${key}/`.startsWith(`${prefix}/`));
  if (sibling && asFolder(prefix) !== prefix) {
    surprises.push(
      t("The prefix has no slash at its end, so it includes {key}.", { key: shown(sibling.key) }),
    );
  }
  return surprises;
}
