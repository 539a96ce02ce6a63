// SPDX-License-Identifier: Apache-2.0
//
// What the editor and the difference share. Their colours are in styles/editor.css.

import { json } from "@codemirror/lang-json";
import { yaml } from "@codemirror/lang-yaml";
import { StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { properties } from "@codemirror/legacy-modes/mode/properties";
import { EditorState, type Extension } from "@codemirror/state";
import { EditorView, highlightSpecialChars } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import { CHINESE_EDITOR } from "../language/chinese_editor";
import { isChinese } from "../language/translate";
import { NONCE } from "../page";
import { type Format } from "./formats";

const LANGUAGES: Record<Format, Extension> = {
  json: json(),
  yaml: yaml(),
  properties: StreamLanguage.define(properties),
  text: [],
};

export function setup(label: string, format: Format): Extension {
  return [
    EditorView.cspNonce.of(NONCE),
    EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
    EditorState.phrases.of(isChinese() ? CHINESE_EDITOR : {}),
    highlightSpecialChars(),
    syntaxHighlighting(classHighlighter),
    LANGUAGES[format],
  ];
}
