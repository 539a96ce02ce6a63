// SPDX-License-Identifier: Apache-2.0
//
// A value as the editor has it, and back. The editor knows only "\n" and no byte order mark. Saving
// restores both, so that only the edited lines change.

import { diffIndices, diff3Merge } from "node-diff3";
import { type Bytes, fromText, toText } from "./bytes";

const MARK = "\ufeff";
const LINE_END = /\r\n|\r|\n/g;
// Comparing lines can take quadratic time. More changed lines than this count as one change.
const LINES_MAX = 3000;

export const CONFLICT_START = "<<<<<<< ";

/** Undefined if the value is not text. */
export function editorText(value: Bytes): string | undefined {
  // eslint-disable-next-line no-control-regex -- text has none of these
  if (/[\0-\x08\x0e-\x1a]/.test(value)) return undefined;
  return toText(value)
    ?.replace(/^\ufeff/, "")
    .replace(LINE_END, "\n");
}

export function lineEndsOf(value: Bytes): "LF" | "CRLF" | "CR" | "mixed" {
  const kinds = new Set(value.match(LINE_END));
  if (kinds.size > 1) return "mixed";
  if (kinds.has("\r\n")) return "CRLF";
  return kinds.has("\r") ? "CR" : "LF";
}

/** How many lines all versions share at their start and at their end. */
function sharedEnds(first: string[], ...others: string[][]): { head: number; tail: number } {
  const shortest = Math.min(first.length, ...others.map((lines) => lines.length));
  const same = (at: number): boolean => others.every((lines) => lines.at(at) === first.at(at));
  let head = 0;
  while (head < shortest && same(head)) head++;
  let tail = 0;
  while (head + tail < shortest && same(-1 - tail)) tail++;
  return { head, tail };
}

/** For each line of `after`, its place in `before`. Undefined for a new or changed line. */
function origins(before: string[], after: string[]): (number | undefined)[] {
  const { head, tail } = sharedEnds(before, after);
  const old = before.slice(head, before.length - tail);
  const fresh = after.slice(head, after.length - tail);
  const changes =
    old.length + fresh.length > LINES_MAX
      ? [{ buffer1: [0, old.length], buffer2: [0, fresh.length] } as const]
      : diffIndices(old, fresh);
  const places: (number | undefined)[] = [];
  let next = 0;
  for (const { buffer1, buffer2 } of changes) {
    while (places.length < head + buffer2[0]) places.push(next++);
    // Lines that take the place of as many others were edited, and keep their ends too.
    for (let line = 0; line < buffer2[1]; line++) {
      places.push(buffer1[1] === buffer2[1] ? next + line : undefined);
    }
    next += buffer1[1];
  }
  while (places.length < after.length) places.push(next++);
  return places;
}

/** The value for `text`, with the line ends and the byte order mark of `original`. */
export function valueOf(text: string, original: Bytes): Bytes {
  const old = editorText(original);
  if (old === undefined) return fromText(text);
  const mark = original.startsWith(fromText(MARK)) ? MARK : "";
  const ends: string[] = original.match(LINE_END) ?? [];
  const usual = ends[0] ?? "\n";
  if (lineEndsOf(original) !== "mixed") return fromText(mark + text.replaceAll("\n", usual));
  const places = origins(old.split("\n"), text.split("\n"));
  let saved = mark;
  const lines = text.split("\n");
  for (const [index, line] of lines.entries()) {
    const end = index + 1 < lines.length ? (ends[places[index] ?? -1] ?? usual) : "";
    // Behind "\r", an empty line with "\n" would vanish.
    saved += line + (!line && end === "\n" && saved.endsWith("\r") ? "\r" : end);
  }
  return fromText(saved);
}

/** Has both edits of `base`. Where they overlap, both stand between markers as in git. */
export function merge(base: string, mine: string, theirs: string): string {
  const versions = [mine, base, theirs].map((text) => text.split("\n"));
  const [all = [], ...others] = versions;
  const { head, tail } = sharedEnds(all, ...others);
  const [a = [], o = [], b = []] = versions.map((lines) => lines.slice(head, lines.length - tail));
  const regions =
    Math.max(a.length, o.length, b.length) > LINES_MAX
      ? [{ ok: undefined, conflict: { a, b } }]
      : diff3Merge(a, o, b);
  const middle = regions.flatMap(({ ok = [], conflict }) =>
    conflict
      ? [`${CONFLICT_START}yours`, ...conflict.a, "=======", ...conflict.b, ">>>>>>> theirs"]
      : ok,
  );
  return [...all.slice(0, head), ...middle, ...all.slice(all.length - tail)].join("\n");
}
