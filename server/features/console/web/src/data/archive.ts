// SPDX-License-Identifier: Apache-2.0
//
// The files of import and export: a ZIP archive with one file for each key, as in the folder of
// `datumctl export`, and the JSON of `etcdctl get -w json`, which can hold any key.

import {
  type Entry,
  Uint8ArrayReader,
  Uint8ArrayWriter,
  ZipReader,
  configure,
} from "@zip.js/zip.js/lib/zip-core-custom.js";
import { zipSync } from "fflate";
import { KEYS_MAX, READ_BYTES_MAX, type Snapshot } from "../api/keys";
import { size } from "../language/format";
import { t } from "../language/translate";
import {
  type Bytes,
  fromArray,
  fromBase64,
  fromText,
  join,
  shown,
  slice,
  toArray,
  toBase64,
  toText,
} from "./bytes";

export type Values = Map<Bytes, Bytes>;

// What git, macOS and Windows leave in folders.
const LITTER = /(^|\/)(\.git|__MACOSX|\.DS_Store|Thumbs\.db|desktop\.ini)(\/|$)/;
const KIND_BITS = 0o170000;
const KIND_LINK = 0o120000;

// The content security policy allows no workers.
configure({ useWebWorkers: false });

const BUSY_MS = 50;
let busySince = 0;

async function letPageRespond(): Promise<void> {
  if (performance.now() - busySince < BUSY_MS) return;
  await new Promise((resolve) => setTimeout(resolve));
  busySince = performance.now();
}

function isSafePath(path: string): boolean {
  return !path.split("/").some((name) => /^\.{0,2}$|[\p{Cc}\\]/u.test(name));
}

/** The keys that an archive cannot hold, such as `a/../b`, or `a` beside `a/b`. */
export function keysWithoutFileName(snapshot: Snapshot, prefix: Bytes): Bytes[] {
  const keys = [...snapshot.datums.keys()];
  const folders = new Set<string>();
  for (const key of keys) {
    for (const slash of key.matchAll(/\//g)) folders.add(key.slice(0, slash.index));
  }
  return keys.filter((key) => {
    const path = toText(slice(key, prefix.length)) ?? "";
    // fflate keeps the names in an object.
    return path === "__proto__" || folders.has(key) || !isSafePath(path) || LITTER.test(path);
  });
}

/** Requires: keysWithoutFileName is empty. */
export function zipOf(snapshot: Snapshot, prefix: Bytes): Uint8Array<ArrayBuffer> {
  const files = [...snapshot.datums.values()].map(({ key, value }) => [
    toText(slice(key, prefix.length)),
    toArray(value),
  ]);
  // fflate writes many small files far faster than zip.js, but would not check them when it reads.
  return zipSync(
    Object.fromEntries(files) as Record<string, Uint8Array>,
  ) as Uint8Array<ArrayBuffer>;
}

export function jsonOf(snapshot: Snapshot): Uint8Array<ArrayBuffer> {
  const kvs = [...snapshot.datums.values()].map(({ key, value }) => ({
    key: toBase64(key),
    value: toBase64(value),
  }));
  const header = { revision: snapshot.revision };
  return new TextEncoder().encode(`${JSON.stringify({ header, kvs }, null, 1)}\n`);
}

function checkAmount(files: number, bytes: number): void {
  if (files <= KEYS_MAX && bytes <= READ_BYTES_MAX) return;
  const limits = { keys: KEYS_MAX, size: size(READ_BYTES_MAX) };
  throw new Error(t("An import can have {keys} keys and {size}. This one is larger.", limits));
}

function add(values: Values, key: Bytes, value: Bytes): void {
  if (values.has(key)) throw new Error(t("{key} occurs twice.", { key: shown(key) }));
  values.set(key, value);
}

function keyOfPath(prefix: Bytes, path: string): Bytes {
  if (isSafePath(path)) return join(prefix, fromText(path));
  throw new Error(t("The file name {name} cannot be a key.", { name: shown(fromText(path)) }));
}

function pathOfEntry(entry: Entry): string {
  // Many tools write UTF-8 and do not say so. An older encoding would be a guess.
  const raw = fromArray(entry.rawFilename);
  const name = toText(raw);
  if (name === undefined)
    throw new Error(t("The file name {name} is not in UTF-8.", { name: shown(raw) }));
  // Windows PowerShell writes backslashes, and some tools begin with "./".
  return name.replaceAll("\\", "/").replace(/^\.\//, "");
}

function unreadable(error: unknown): never {
  const cause = error instanceof Error ? error.message : String(error);
  throw new Error(t("The archive cannot be read: {cause}", { cause }), { cause: error });
}

async function readZip(content: Uint8Array, prefix: Bytes): Promise<Values> {
  const reader = new ZipReader(new Uint8ArrayReader(content), { checkSignature: true });
  const entries = await reader.getEntries().catch(unreadable);
  // The library unpacks no more than the size that the archive states.
  checkAmount(
    entries.length,
    entries.reduce((sum, entry) => sum + entry.uncompressedSize, 0),
  );
  const values: Values = new Map();
  for (const entry of entries) {
    const path = pathOfEntry(entry);
    if (entry.directory || path.endsWith("/") || LITTER.test(path)) continue;
    if (((entry.externalFileAttributes >>> 16) & KIND_BITS) === KIND_LINK) {
      throw new Error(t("{name} is a link, not a file.", { name: shown(fromText(path)) }));
    }
    const value = await entry.getData(new Uint8ArrayWriter()).catch(unreadable);
    add(values, keyOfPath(prefix, path), fromArray(value));
    await letPageRespond();
  }
  return values;
}

/** Windows PowerShell redirects output as UTF-16. */
function textOfFile(content: Uint8Array): string {
  const encoding = { 0xff: "utf-16le", 0xfe: "utf-16be" }[content[0] ?? 0] ?? "utf-8";
  return new TextDecoder(encoding).decode(content);
}

function bytesOfField(field: unknown): Bytes | undefined {
  const isBase64 =
    typeof field === "string" && field.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(field);
  return isBase64 ? fromBase64(field) : undefined;
}

function readJson(content: Uint8Array): Values {
  const notAnExport = t(
    "This file is neither a ZIP archive nor an export in JSON. To import it as one key, choose “Files”.",
  );
  let parsed: { kvs?: unknown; more?: unknown } | null;
  try {
    parsed = JSON.parse(textOfFile(content)) as typeof parsed;
  } catch (error) {
    throw new Error(`${notAnExport} (${String(error)})`, { cause: error });
  }
  if (!Array.isArray(parsed?.kvs)) throw new Error(notAnExport);
  if (parsed.more) throw new Error(t("This export was cut off by a limit, so keys are missing."));
  const entries = parsed.kvs as (Record<string, unknown> | null)[];
  if (entries.length > 0 && entries.every((entry) => entry?.value === undefined)) {
    throw new Error(t("This export has only keys, so it would empty every value."));
  }
  checkAmount(entries.length, 0);
  const values: Values = new Map();
  for (const [index, entry] of entries.entries()) {
    const [key, value] = [bytesOfField(entry?.key), bytesOfField(entry?.value ?? "")];
    if (!key || value === undefined) {
      throw new Error(
        t("Entry {number} needs a key and a value in base64.", { number: index + 1 }),
      );
    }
    add(values, key, value);
  }
  return values;
}

/** The one folder below the prefix that has all keys, as in the archive of a packed folder. */
export function enclosingFolder(values: Values, prefix: Bytes): Bytes | undefined {
  const paths = [...values.keys()].map((key) => slice(key, prefix.length));
  const folder = paths[0] && slice(paths[0], 0, paths[0].indexOf("/") + 1);
  return folder && paths.every((path) => path.startsWith(folder) && path !== folder)
    ? folder
    : undefined;
}

/** File names follow the prefix. JSON has whole keys. */
export async function readArchive(content: Uint8Array, prefix: Bytes): Promise<Values> {
  const isZip = content[0] === 0x50 && content[1] === 0x4b;
  return isZip ? readZip(content, prefix) : readJson(content);
}

/** Reads what a person has chosen: one archive, or files that become one key each. */
export async function readChosen(
  chosen: File[],
  isArchive: boolean,
  prefix: Bytes,
): Promise<Values> {
  // The path of a file in a chosen folder begins with the name of that folder.
  const pathOf = (file: File): string => file.webkitRelativePath.replace(/^.*?\//, "") || file.name;
  const files = chosen.filter((file) => !LITTER.test(pathOf(file)));
  checkAmount(
    files.length,
    files.reduce((sum, file) => sum + file.size, 0),
  );
  const values: Values = new Map();
  for (const file of files) {
    const content = new Uint8Array(await file.arrayBuffer());
    if (isArchive) return readArchive(content, prefix);
    add(values, keyOfPath(prefix, pathOf(file)), fromArray(content));
  }
  return values;
}
