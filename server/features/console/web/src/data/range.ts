// SPDX-License-Identifier: Apache-2.0
//
// Ranges of keys, as in etcd's API.

import { type Bytes, NO_BYTES, shown } from "./bytes";

export interface KeyRange {
  key: Bytes;
  /** Empty for one key. A zero byte: all keys from `key` on. */
  end: Bytes;
}

const ZERO = "\0" as Bytes;

export function oneKey(key: Bytes): KeyRange {
  return { key, end: NO_BYTES };
}

export function withPrefix(prefix: Bytes): KeyRange {
  const stem = prefix.replace(/\xff+$/, "");
  const next = String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1);
  return { key: prefix || ZERO, end: stem ? ((stem.slice(0, -1) + next) as Bytes) : ZERO };
}

/** As in datumctl, "/app" means the folder "/app/", and so leaves "/apple" alone. */
export function asFolder(typed: Bytes): Bytes {
  return /[\p{L}\p{N}]$/u.test(shown(typed)) ? (`${typed}/` as Bytes) : typed;
}

/** Undefined if the range is not all keys with a prefix. */
export function prefixOf(range: KeyRange): Bytes | undefined {
  if (range.key <= ZERO && range.end === ZERO) return NO_BYTES;
  return withPrefix(range.key).end === range.end ? range.key : undefined;
}

/** The first key behind the range. No key reaches a character above 255. */
function boundOf({ key, end }: KeyRange): string {
  if (end === ZERO) return "\u0100";
  return end || key + ZERO;
}

/** Requires: `ranges` is sorted. */
export function covers(ranges: KeyRange[], wanted: KeyRange): boolean {
  let reached: string = wanted.key;
  for (const range of ranges) {
    if (range.key <= reached && boundOf(range) > reached) reached = boundOf(range);
  }
  return reached >= boundOf(wanted);
}

export function shownRange(range: KeyRange): string {
  if (!range.end || range.end === range.key + ZERO) return shown(range.key);
  const prefix = prefixOf(range);
  if (prefix !== undefined) return `${shown(prefix)}*`;
  return `${shown(range.key)} … ${range.end === ZERO ? "" : shown(range.end)}`;
}
