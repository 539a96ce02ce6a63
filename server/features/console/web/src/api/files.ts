// SPDX-License-Identifier: Apache-2.0
//
// The warnings that a person must confirm before files are written, as in `datumctl apply`.

import { type Bytes, shown } from "../data/bytes";
import { type Plan } from "../data/plan";
import { t } from "../language/translate";
import { checkSyntax } from "./policies";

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
