// SPDX-License-Identifier: Apache-2.0
//
// Keys, their values and their history (proto/configuration.proto, proto/console.proto).

import { type Bytes, fromBase64, fromText, toBase64 } from "../data/bytes";
import { type KeyRange, oneKey } from "../data/range";
import { size } from "../language/format";
import { t } from "../language/translate";
import { call, toWire } from "./call";
import { type Wait } from "./rollouts";

/** What the page reads for one import, export or rollback. One revision has no more keys. */
export const KEYS_MAX = 50_000;
export const READ_BYTES_MAX = 64 << 20;
// The server's work for a call is limited, so pages may be empty. One click makes so many calls.
const CALLS_MAX = 25;
const ROWS = 50;

/** How a change has passed its review: by a proposal, or by a bypass. */
export interface Review {
  proposal?: string;
  approvers?: string[];
  bypass_reason?: string;
  stages?: string[];
  bake_ms?: string;
  canaries?: number;
  promoted_stages?: number;
}

/** A put or a deletion of a key. */
export interface Datum {
  key: Bytes;
  value: Bytes;
  revision: string;
  version: string;
  lease: string;
  /** 0: not known. */
  time: number;
  user: string;
  message: string;
  deleted: boolean;
  review?: Review;
}

interface WireChange {
  key?: string;
  value?: string;
  mod_revision?: string;
  version?: string;
  lease?: string;
  written_at_ms?: string;
  written_by?: string;
  message?: string;
  deleted?: boolean;
  review?: Review;
}

function datumOf(change: WireChange): Datum {
  return {
    key: fromBase64(change.key),
    value: fromBase64(change.value),
    revision: change.mod_revision ?? "0",
    version: change.version ?? "0",
    lease: change.lease ?? "0",
    time: Number(change.written_at_ms ?? 0),
    user: change.written_by ?? "",
    message: change.message ?? "",
    deleted: change.deleted ?? false,
    review: change.review,
  };
}

export interface Page<Row> {
  rows: Row[];
  /** Undefined on the last page. */
  next?: string;
}

/** For useInfiniteQuery. */
export const PAGES = {
  initialPageParam: "",
  getNextPageParam: (last: { next?: string }): string | undefined => last.next,
};

export function rowsOf<Row>(query: { data?: { pages: Page<Row>[] } }): Row[] {
  return query.data?.pages.flatMap((page) => page.rows) ?? [];
}

export type Moment = { revision: string } | { time_ms: number };

/** Keys as they were at one revision. */
export interface Snapshot {
  revision: string;
  datums: Map<Bytes, Datum>;
  notRetained: Bytes[];
  lacksDeletedKeys: boolean;
}

export function checkSize(range: KeyRange, keys: number, bytes: number): void {
  if (!range.end || (keys <= KEYS_MAX && bytes <= READ_BYTES_MAX)) return;
  const limits = { keys: KEYS_MAX, size: size(READ_BYTES_MAX) };
  throw new Error(
    t("This prefix has more than {keys} keys or {size}. Choose a longer one.", limits),
  );
}

export async function readKeys(range: KeyRange, moment?: Moment): Promise<Snapshot> {
  const all: Snapshot = {
    revision: "",
    datums: new Map(),
    notRetained: [],
    lacksDeletedKeys: false,
  };
  let page: string | undefined;
  let bytes = 0;
  do {
    const at = page ? { revision: all.revision } : moment;
    const answer = await call<{
      revision?: string;
      datums?: WireChange[];
      unknown_keys?: string[];
      lacks_deleted_keys?: boolean;
      next?: string;
    }>("/datum/v1/read", { ...toWire(range), at, page });
    all.revision = answer.revision ?? "0";
    all.notRetained.push(...(answer.unknown_keys ?? []).map((key) => fromBase64(key)));
    all.lacksDeletedKeys ||= answer.lacks_deleted_keys ?? false;
    for (const datum of (answer.datums ?? []).map(datumOf)) {
      all.datums.set(datum.key, datum);
      bytes += datum.key.length + datum.value.length;
    }
    checkSize(range, all.datums.size + all.notRetained.length, bytes);
    page = answer.next;
  } while (page);
  return all;
}

/** Null if the key does not exist. */
export async function readKey(key: Bytes): Promise<Datum | null> {
  return (await readKeys(oneKey(key))).datums.get(key) ?? null;
}

export interface Entry {
  key: Bytes;
  isFolder: boolean;
  hasLease: boolean;
  hasContent: boolean;
}

export async function readFolder(
  prefix: Bytes,
  separator: string,
  page: string,
): Promise<Page<Entry>> {
  const answer = await call<{
    entries?: { key: string; is_folder?: boolean; lease?: string; value_size?: string }[];
    next?: string;
  }>("/datum/v1/folder", {
    prefix: toBase64(prefix),
    separator: toBase64(fromText(separator)),
    page,
  });
  const rows = (answer.entries ?? []).map((entry) => ({
    key: fromBase64(entry.key),
    isFolder: entry.is_folder ?? false,
    hasLease: entry.lease !== undefined,
    hasContent: entry.value_size !== undefined,
  }));
  return { rows, next: answer.next };
}

/** Joins pages of the server until there are enough rows for a screen. */
async function fill<Row>(
  first: string,
  read: (page: string) => Promise<Page<Row>>,
  count = (rows: Row[]): number => rows.length,
): Promise<Page<Row>> {
  const filled: Page<Row> = { rows: [], next: first };
  for (
    let calls = 0;
    calls < CALLS_MAX && filled.next !== undefined && count(filled.rows) < ROWS;
    calls++
  ) {
    const { rows, next } = await read(filled.next);
    filled.rows.push(...rows);
    filled.next = next;
  }
  return filled;
}

export interface Hit {
  key: Bytes;
  /** 0 if only the name has the text. */
  line: number;
  excerpt: Bytes;
}

export function search(text: string, first: string, signal: AbortSignal): Promise<Page<Hit>> {
  const request = { text: toBase64(fromText(text)), ignore_case: true };
  return fill(first, async (page) => {
    signal.throwIfAborted();
    const answer = await call<{
      hits?: { key: string; line?: string; excerpt?: string }[];
      next?: string;
    }>("/datum/v1/search", { ...request, limit: ROWS, page });
    const rows = (answer.hits ?? []).map((hit) => ({
      key: fromBase64(hit.key),
      line: Number(hit.line ?? 0),
      excerpt: fromBase64(hit.excerpt),
    }));
    return { rows, next: answer.next };
  });
}

export interface HistoryPage extends Page<Datum> {
  /** Undefined if there was no compaction. */
  compactedAt?: string;
}

/** The changes have no values. */
export async function readHistory(range: KeyRange, first: string): Promise<HistoryPage> {
  let compactedAt: string | undefined;
  const filled = await fill(
    first,
    async (page) => {
      const answer = await call<{
        changes?: WireChange[];
        next?: string;
        compact_revision?: string;
      }>("/datum/v1/history", { ...toWire(range), limit: ROWS, page });
      if (BigInt(answer.compact_revision ?? 0) > 0) compactedAt = answer.compact_revision;
      return { rows: (answer.changes ?? []).map(datumOf), next: answer.next };
    },
    (changes) => new Set(changes.map(({ revision }) => revision)).size,
  );
  return { ...filled, compactedAt };
}

export interface Edit {
  key: Bytes;
  action: "PUT" | "DELETE" | "CHECK";
  /** What the key must have now. "0": it must not exist. */
  revision: string;
  value?: Bytes;
  lease?: string;
}

/** No key with the prefix may be newer than the revision. */
export interface Guard {
  prefix: Bytes;
  revision: string;
}

/** What one revision does. */
export interface Write {
  edits: Edit[];
  guard?: Guard;
}

export function hasLeases({ edits }: Write): boolean {
  return edits.some(({ lease = "0" }) => lease !== "0");
}

export function wireOfWrite({ edits, guard }: Write): object {
  return {
    edits: edits.map(({ key, action, revision, value, lease }) => ({
      key: toBase64(key),
      action,
      mod_revision: revision,
      value: value && toBase64(value),
      lease,
    })),
    prefix: guard && toBase64(guard.prefix),
    unchanged_since: guard?.revision,
  };
}

/** Returns the new revision. Fails with Code.aborted if a key has changed. */
export async function apply(
  write: Write,
  message: string,
  bypassReason: string,
  wait?: Wait,
): Promise<string> {
  const request = {
    ...wireOfWrite(write),
    message,
    bypass_reason: bypassReason || undefined,
    wait,
  };
  const answer = await call<{ header: { revision: string } }>("/datum/v1/apply", request);
  return answer.header.revision;
}

export interface Lease {
  /** Negative if the lease has ended. */
  secondsLeft: number;
  secondsGranted: number;
}

export async function readLease(id: string): Promise<Lease> {
  const answer = await call<{ TTL?: string; grantedTTL?: string }>("/v3/lease/timetolive", {
    ID: id,
  });
  return {
    secondsLeft: Number(answer.TTL ?? 0),
    secondsGranted: Number(answer.grantedTTL ?? 0),
  };
}
