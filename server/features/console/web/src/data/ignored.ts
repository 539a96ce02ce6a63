// SPDX-License-Identifier: Apache-2.0
//
// The keys that the files .datumignore or .gitignore of an import name.

import ignore from "ignore";
import { t } from "../language/translate";
import { type Bytes, shown } from "./bytes";

const FILE_BYTES_MAX = 64 << 10;

/** Returns the test for a key with the prefix. The file of an inner folder overrides outer ones. */
export function ignoredBy(
  name: string,
  files: Map<Bytes, Bytes>,
  prefix: Bytes,
): (key: Bytes) => boolean {
  const patterns = ignore({ ignoreCase: false, allowRelativePaths: true });
  const own = [...files].filter(([key]) => key === prefix + name || key.endsWith(`/${name}`));
  for (const [key, content] of own.sort(([a], [b]) => a.length - b.length)) {
    if (content.length > FILE_BYTES_MAX || content.includes("\0")) {
      throw new Error(t("{key} must be UTF-8, of up to 64 KiB.", { key: shown(key) }));
    }
    const folder = key.slice(prefix.length, -name.length).replace(/[*?[\\]/g, "\\$&");
    for (const line of content.replace(/^\xef\xbb\xbf/, "").split(/[\r\n]/)) {
      const [, negation, pattern] = /^(?!#)(!?)(.*?(?:\\ )?)[ \t]*$/.exec(line) ?? [];
      if (!pattern) continue;
      const anchored = /\/./.test(pattern) ? pattern.replace(/^\.?\//, "") : `**/${pattern}`;
      patterns.add(`${negation}/${folder}${anchored}`);
    }
  }
  return (key) => key !== prefix && patterns.ignores(key.slice(prefix.length));
}
