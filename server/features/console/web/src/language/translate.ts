// SPDX-License-Identifier: Apache-2.0
//
// A phrase is its English text. The type checker refuses one that has no Chinese text.

import { keptStore } from "../data/store";
import { CHINESE } from "./chinese";

export type Phrase = keyof typeof CHINESE;

export const chosenLanguage = keptStore("localStorage", "language");

export function isChinese(): boolean {
  return (chosenLanguage.get() ?? navigator.language).startsWith("zh");
}

export function locale(): string {
  if (isChinese()) return "zh-CN";
  return /^en-[A-Z]{2}$/.test(navigator.language) ? navigator.language : "en";
}

/** Replaces each {name} by its value. */
export function t(phrase: Phrase, values: Record<string, string | number> = {}): string {
  const text = isChinese() ? CHINESE[phrase] : phrase;
  return text.replace(
    /\{(\w+)\}/g,
    (_, name: string) => values[name]?.toLocaleString(locale()) ?? "",
  );
}
