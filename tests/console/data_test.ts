// SPDX-License-Identifier: Apache-2.0
//
// The console's functions that need no browser.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import {
  type Bytes,
  fromText,
  fromUrl,
  shown,
  toUrl,
} from "../../server/features/console/web/src/data/bytes";
import { readArchive } from "../../server/features/console/web/src/data/archive";
import { ignoredBy } from "../../server/features/console/web/src/data/ignored";
import {
  covers,
  oneKey,
  prefixOf,
  withPrefix,
} from "../../server/features/console/web/src/data/range";
import { editorText, merge, valueOf } from "../../server/features/console/web/src/data/text";
import { CHINESE } from "../../server/features/console/web/src/language/chinese";

Object.defineProperty(globalThis, "navigator", { value: { language: "en" } });

/** Seeded, so that a failure repeats. */
function texts(pieces: string[], count: number): string[] {
  let state = 32;
  const next = (below: number) => (state = (state * 48_271) % 0x7fffffff) % below;
  return Array.from({ length: count }, () =>
    Array.from({ length: next(12) }, () => pieces[next(pieces.length)]).join(""),
  );
}

void test("each key has a URL", () => {
  for (const key of texts([..."a/%&=?# +4\0\xff"], 500)) {
    const { hash } = new URL(`http://host/#${toUrl(key as Bytes)}`);
    assert.equal(fromUrl(hash.slice(1)), key);
  }
  assert.equal(fromUrl("中%"), fromText("中%"));
});

void test("a key shows what is invisible", () => {
  assert.equal(shown(fromText("中\n\u202e")), "中\\x0a\\xe2\\x80\\xae");
});

void test("no key looks like another one", () => {
  const keys = ["\0", "\\x00", "\\x5cx00", "\xff\0", "\xff\\x00", "\\xff\0", "\xff ", "\xff\\x20"];
  assert.equal(new Set((keys as Bytes[]).map(shown)).size, keys.length);
  assert.equal(shown(fromText("C:\\temp")), "C:\\temp");
});

void test("ranges agree with the keys in them", () => {
  const keys = texts([..."a\0\xff"], 200).map((key) => `${key.slice(0, 3)}a` as Bytes);
  for (const prefix of ["", "a", "a\xff", "\xff", "\xff\xff"] as Bytes[]) {
    assert.equal(prefixOf(withPrefix(prefix)), prefix);
    for (const key of keys)
      assert.equal(covers([withPrefix(prefix)], oneKey(key)), key.startsWith(prefix));
  }
  const [a, b, c] = (["a", "b", "c"] as Bytes[]).map(withPrefix);
  assert(covers([a, b], { key: a.key, end: b.end }));
  assert(!covers([a, c], { key: a.key, end: c.end }));
});

void test("saving changes only what was edited", () => {
  const all = texts(["a", "b", "中", "\n", "\r\n", "\r"], 1000);
  for (const [index, text] of all.entries()) {
    const value = fromText(index % 2 ? `\ufeff${text}` : text);
    assert.equal(valueOf(editorText(value) ?? "", value), value);
    const edited = editorText(fromText(all[(index + 1) % all.length])) ?? "";
    assert.equal(editorText(valueOf(edited, value)), edited, JSON.stringify([text, edited]));
  }
  assert.equal(valueOf("new\na\nB\nc\nd", fromText("a\nb\r\nc\r\nx\nd")), "new\na\nB\r\nc\r\nd");
});

void test("a merge has each line that either edit has added", () => {
  const all = texts(["a\n", "b\n", "c\n"], 300);
  for (const [index, base] of all.entries()) {
    const insert = (line: string, at: number) => base.slice(0, 2 * at) + line + base.slice(2 * at);
    const [mine, theirs] = [insert("mine\n", index % 5), insert("theirs\n", index % 7)];
    assert.equal(merge(base, mine, base), mine);
    assert.equal(merge(base, base, theirs), theirs);
    assert.match(merge(base, mine, theirs), /mine[^]*theirs|theirs[^]*mine/);
  }
});

void test("Chinese phrases have the same blanks", () => {
  const blanks = (text: string) => text.match(/\{\w+\}/g)?.sort();
  for (const [english, chinese] of Object.entries(CHINESE))
    assert.deepEqual(blanks(chinese), blanks(english));
});

/** An archive of another program than the one that reads it. */
function zip(files: [name: string, content: string][], method = "ZIP_STORED"): Buffer {
  const script = `import json, sys, zipfile, warnings
warnings.simplefilter("ignore")
with zipfile.ZipFile(sys.stdout.buffer, "w", zipfile.${method}) as archive:
    for name, content in json.load(sys.stdin): archive.writestr(name, content)`;
  return execFileSync("python3", ["-c", script], { input: JSON.stringify(files) });
}

async function read(content: Buffer): Promise<Record<string, string>> {
  return Object.fromEntries(await readArchive(new Uint8Array(content), "/p/" as Bytes));
}

void test("archives of macOS and Windows are read", async () => {
  const files: [string, string][] = [
    ["db/", ""],
    ["db\\a", "1"],
    ["./b", "2"],
    ["__MACOSX/._b", ""],
    ["db/.DS_Store", ""],
  ];
  assert.deepEqual(await read(zip(files, "ZIP_DEFLATED")), { "/p/db/a": "1", "/p/b": "2" });
  const json =
    '\ufeff{"kvs":[{"key":"YQ==","value":"MQ==","mod_revision":9007199254740993},{"key":"Yg=="}]}\r\n';
  for (const encoding of ["utf8", "utf16le"] as const)
    assert.deepEqual(await read(Buffer.from(json, encoding)), { a: "1", b: "" });
});

void test("a bad archive is refused with the reason", async () => {
  const flipped = zip([["a", "precious"]]);
  flipped[flipped.indexOf("precious")] ^= 1;
  const sized = (bytes: number) => {
    const archive = zip([["a", "0".repeat(100_000)]], "ZIP_DEFLATED");
    archive.writeUInt32LE(bytes, archive.indexOf("PK\x01\x02") + 24);
    return archive;
  };
  const cases: [Buffer, RegExp][] = [
    [flipped, /cannot be read/],
    [sized(10), /cannot be read/],
    [sized(1 << 30), /This one is larger/],
    [zip([["../a", ""]]), /\.\.\/a cannot be a key|cannot be read/],
    [
      zip([
        ["a", "1"],
        ["a", "2"],
      ]),
      /occurs twice|cannot be read/,
    ],
    [Buffer.from("a: 1"), /neither a ZIP archive nor an export/],
    [Buffer.from('{"kvs":[{"key":"YQ==","value":"not base64"}]}'), /Entry 1 needs/],
    [Buffer.from('{"kvs":[],"more":true}'), /cut off/],
    [Buffer.from('{"kvs":[{"key":"YQ=="}]}'), /only keys/],
  ];
  for (const [content, reason] of cases) await assert.rejects(read(content), reason);
});

void test("the patterns of an inner folder concern only that, and win there", () => {
  const files = new Map([
    ["/p/[a]/.x", "!keep.log\n/top\n"],
    ["/p/.x", "\xef\xbb\xbf*.log \r\n# c\r\ntmp/\r\n./here"],
  ]);
  const isIgnored = ignoredBy(".x", files as Map<Bytes, Bytes>, "/p/" as Bytes);
  const ignored = ["keep.log", "[a]/b.log", "[a]/top", "b/tmp/c", "here"];
  const kept = ["[a]/b/keep.log", "top", "[a]/b/top", "tmp", "# c", "A.LOG", "", "../up"];
  assert.deepEqual(
    [...ignored, ...kept].filter((name) => isIgnored(`/p/${name}` as Bytes)),
    ignored,
  );
});
