// SPDX-License-Identifier: Apache-2.0
//
// Finds syntax errors. They never stop a person from saving.

import { jsonLanguage } from "@codemirror/lang-json";
import { type Document, isAlias, isMap, isScalar, parseAllDocuments, visit } from "yaml";
import { type Bytes, shown, toArray } from "../data/bytes";
import { CONFLICT_START } from "../data/text";
import { t } from "../language/translate";
import { type Format } from "./formats";

export interface Mistake {
  from: number;
  to: number;
  message: string;
}

const MISTAKES_MAX = 100;

function inJson(text: string): Mistake[] {
  try {
    JSON.parse(text);
    return [];
  } catch (error) {
    // Browsers do not always name the place, but the editor's parser knows it.
    const cursor = jsonLanguage.parser.parse(text).cursor();
    while (!cursor.type.isError && cursor.next());
    const from = cursor.type.isError ? cursor.from : 0;
    return [{ from, to: from + 1, message: (error as SyntaxError).message }];
  }
}

/** The parser does not look for anchors, and needs quadratic time to find repeated keys. */
function inNodes(document: Document): Mistake[] {
  const mistakes: Mistake[] = [];
  const add = (range: number[] | null | undefined, message: string): void =>
    void mistakes.push({ from: range?.[0] ?? 0, to: range?.[1] ?? 0, message });
  const anchors = new Set<string | undefined>();
  visit(document, {
    Node(_, node) {
      if (!isAlias(node)) anchors.add(node.anchor);
      else if (!anchors.has(node.source)) add(node.range, t("This alias has no anchor."));
      const keys = new Set<string>();
      for (const { key } of isMap(node) ? node.items : []) {
        if (!isScalar(key) || !key.source || key.source === "<<") continue;
        if (keys.has(key.source)) add(key.range, t("{key} occurs twice.", { key: key.source }));
        keys.add(key.source);
      }
    },
  });
  return mistakes;
}

function inYaml(text: string): Mistake[] {
  return parseAllDocuments(text, { prettyErrors: false, uniqueKeys: false }).flatMap((document) =>
    document.errors.length === 0
      ? inNodes(document)
      : document.errors.map(({ pos: [from, to], message }) => ({ from, to, message })),
  );
}

/** By the rules of java.util.Properties. It takes almost any line, and a repeated key silently. */
function inProperties(text: string): Mistake[] {
  const mistakes: Mistake[] = [];
  const keys = new Set<string>();
  let start = 0;
  let continues = false;
  for (const line of text.split("\n")) {
    if (continues || !/^\s*([#!]|$)/.test(line)) {
      const key = continues ? undefined : /(?:\\.|[^\s=:\\])+/.exec(line);
      if (key && keys.has(key[0])) {
        const message = t("{key} occurs twice.", { key: key[0] });
        mistakes.push({ from: start + key.index, to: start + key.index + key[0].length, message });
      }
      if (key) keys.add(key[0]);
      continues = false;
      for (const { 0: escape, index } of line.matchAll(/\\(u[\da-fA-F]{4}|.|$)/g)) {
        continues = escape === "\\";
        if (escape !== "\\u") continue;
        const message = t("\\u needs four hex digits.");
        mistakes.push({ from: start + index, to: start + index + 2, message });
      }
    }
    start += line.length + 1;
  }
  return mistakes;
}

const CHECKS = { json: inJson, yaml: inYaml, properties: inProperties, text: () => [] };

export function mistakesIn(text: string, format: Format): Mistake[] {
  if (!text.trim()) return [];
  const conflict = `\n${text}`.indexOf(`\n${CONFLICT_START}`);
  const found: Mistake[] =
    conflict < 0
      ? CHECKS[format](text)
      : [
          {
            from: conflict,
            to: conflict + CONFLICT_START.length,
            message: t(
              "Both edits changed these lines. Keep what is right, and delete the markers.",
            ),
          },
        ];
  return found.slice(0, MISTAKES_MAX).map(({ from, to, message }) => ({
    from: Math.min(from, text.length),
    to: Math.min(to, text.length),
    message,
  }));
}

/** Checks a file as `datumctl apply` does. Undefined if it is valid. */
export function mistakeInFile(key: Bytes, value: Bytes): string | undefined {
  if (!value || !/\.(json|ya?ml)$/i.test(key)) return undefined;
  const isJson = /json$/i.test(key);
  const marked = { "\xff\xfe": "utf-16le", "\xfe\xff": "utf-16be" }[value.slice(0, 2)];
  let text: string;
  try {
    text = new TextDecoder(isJson ? "utf-8" : marked, { fatal: true }).decode(toArray(value));
  } catch {
    return t("{key} is not valid UTF-8.", { key: shown(key) });
  }
  text = text.replace(/\r\n?/g, "\n");
  const control = text.search(/[^\t\n -\uffff]/);
  const [first] =
    control >= 0
      ? [{ from: control, message: t("This is a control character.") }]
      : (isJson ? inJson : inYaml)(text);
  return (
    first &&
    t("{key} has a syntax error in line {line}: {cause}", {
      key: shown(key),
      line: text.slice(0, first.from).split("\n").length,
      cause: first.message,
    })
  );
}
