// SPDX-License-Identifier: Apache-2.0
//
// The editor of one value. Tab moves the focus on, so the keyboard is never caught in it.

import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { bracketMatching, indentOnInput } from "@codemirror/language";
import { type Diagnostic, lintGutter, lintKeymap, linter } from "@codemirror/lint";
import { diff } from "@codemirror/merge";
import { searchKeymap } from "@codemirror/search";
import { Compartment, EditorState, type Extension, Transaction } from "@codemirror/state";
import { EditorView, highlightActiveLine, keymap, lineNumbers } from "@codemirror/view";
import {
  type ReactNode,
  useEffect,
  useEffectEvent,
  useLayoutEffect,
  useRef,
  useState,
} from "react";
import { t } from "../language/translate";
import { type Format } from "./formats";
import { setup } from "./setup";
import { mistakeIn } from "./syntax";

export interface EditorProps {
  text: string;
  format: Format | "hex";
  readOnly: boolean;
  onChange: (text: string) => void;
}

const settings = new Compartment();

// Chromium would do this with a style attribute, which the content security policy forbids.
const typeOverSelection = EditorView.domEventHandlers({
  beforeinput: ({ inputType, data }, view) => {
    const { state } = view;
    if (inputType !== "insertText" || data === null || state.selection.main.empty || state.readOnly)
      return false;
    view.dispatch(state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
    return true;
  },
});

function settingsOf(format: Format | "hex", report: (first: string) => void): Extension {
  if (format === "hex") return setup(t("Value"), "text");
  const check = async (view: EditorView): Promise<Diagnostic[]> => {
    const { doc } = view.state;
    const mistake = await mistakeIn(doc.toString(), format);
    // The answer about an earlier text may come last.
    if (view.state.doc === doc) report(mistake ? t("Line {line}: {message}", { ...mistake }) : "");
    if (!mistake) return [];
    const { from, to } = doc.line(Math.min(mistake.line, doc.lines));
    return [{ from, to, message: mistake.message, severity: "error" }];
  };
  return [
    setup(t("Value"), format),
    EditorView.lineWrapping,
    lintGutter(),
    lineNumbers(),
    linter(check, { delay: 300 }),
  ];
}

export default function Editor({ text, format, readOnly, onChange }: EditorProps): ReactNode {
  const parent = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(undefined);
  const [mistake, setMistake] = useState("");
  const changed = useEffectEvent(onChange);
  const initialText = useEffectEvent(() => text);

  useLayoutEffect(() => {
    const created = new EditorView({
      parent: parent.current ?? undefined,
      doc: initialText(),
      extensions: [
        settings.of(setup(t("Value"), "text")),
        typeOverSelection,
        history(),
        indentOnInput(),
        bracketMatching(),
        highlightActiveLine(),
        keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap, ...lintKeymap]),
        EditorView.updateListener.of(({ docChanged, transactions, state }) => {
          const isTyped = transactions.some((one) => !one.annotation(Transaction.remote));
          if (docChanged && isTyped) changed(state.doc.toString());
        }),
      ],
    });
    view.current = created;
    return () => created.destroy();
  }, []);

  useEffect(() => {
    const wanted = [settingsOf(format, setMistake), EditorState.readOnly.of(readOnly)];
    view.current?.dispatch({ effects: settings.reconfigure(wanted) });
  }, [format, readOnly]);

  // Only what differs is replaced, so the cursor and the scroll position stay.
  useLayoutEffect(() => {
    const old = view.current?.state.doc.toString() ?? text;
    if (old === text) return;
    view.current?.dispatch({
      changes: diff(old, text, { timeout: 100 }).map(({ fromA, toA, fromB, toB }) => ({
        from: fromA,
        to: toA,
        insert: text.slice(fromB, toB),
      })),
      // Undo must not take back what somebody else has saved.
      annotations: [Transaction.remote.of(true), Transaction.addToHistory.of(false)],
    });
  }, [text]);

  return (
    <div className="editor">
      <div ref={parent} />
      <p className="mistake" role="status">
        {format !== "hex" && mistake}
      </p>
    </div>
  );
}
