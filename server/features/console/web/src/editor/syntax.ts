// SPDX-License-Identifier: Apache-2.0
//
// The syntax error of a text, as the server judges it. It never stops a person from saving.

import { checkSyntax } from "../api/policies";
import { fromText } from "../data/bytes";
import { CONFLICT_START } from "../data/text";
import { t } from "../language/translate";
import { type Format } from "./formats";

export interface Mistake {
  line: number;
  message: string;
}

/** Null also if the server does not answer. */
export async function mistakeIn(text: string, format: Format): Promise<Mistake | null> {
  const line = text.split("\n").findIndex((one) => one.startsWith(CONFLICT_START)) + 1;
  if (line > 0) {
    const message = t(
      "Both edits changed these lines. Keep what is right, and delete the markers.",
    );
    return { line, message };
  }
  if (format === "text" || !text.trim()) return null;
  const found = await checkSyntax(fromText(`a.${format}`), fromText(text)).catch(() => undefined);
  return found ? { line: found.line ?? 1, message: found.reason } : null;
}
