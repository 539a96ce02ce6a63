// SPDX-License-Identifier: Apache-2.0
//
// The warnings that a person must confirm before a plan is written, as in `datumctl`.

import { type Bytes, shown } from "../data/bytes";
import { type Plan } from "../data/plan";
import { asFolder } from "../data/range";
import { t } from "../language/translate";
import { checkSyntax } from "./policies";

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

async function mistakeInFile(name: Bytes, value: Bytes): Promise<string[]> {
  const key = shown(name);
  try {
    const found = await checkSyntax(name, value);
    if (!found) return [];
    const { line = 1, reason: cause } = found;
    return [t("{key} has a syntax error in line {line}: {cause}", { key, line, cause })];
  } catch (error) {
    return [t("The syntax of {key} was not checked: {cause}", { key, cause: String(error) })];
  }
}

export async function surprisesOfFiles({ steps }: Plan): Promise<string[]> {
  const surprises: string[] = [];
  for (const { key, before, after } of steps) {
    if (before && after === "") surprises.push(t("{key} becomes empty.", { key: shown(key) }));
    if (after && /\.(json|ya?ml|properties)$/i.test(key))
      surprises.push(...(await mistakeInFile(key, after)));
  }
  return surprises;
}
