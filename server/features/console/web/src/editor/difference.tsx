// SPDX-License-Identifier: Apache-2.0
//
// Two values side by side, or one below the other on a narrow screen.

import { MergeView, unifiedMergeView } from "@codemirror/merge";
import { EditorState, type Extension } from "@codemirror/state";
import { EditorView, lineNumbers } from "@codemirror/view";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useMemo, useRef } from "react";
import { FIXED } from "../api/queries";
import { Notice } from "../components/basics";
import { type Bytes, NO_BYTES, hexDump } from "../data/bytes";
import { editorText, lineEndsOf } from "../data/text";
import { size } from "../language/format";
import { t } from "../language/translate";
import { type Format, formatOf } from "./formats";
import { setup } from "./setup";
import { mistakeIn } from "./syntax";

export interface Side {
  title: string;
  /** Undefined if the key does not exist. */
  value?: Bytes;
}

export interface DifferenceProps {
  /** The key. */
  name: Bytes;
  left: Side;
  right: Side;
  /** Warns if the right side has a syntax error in this format. */
  checkAs?: Format;
}

const NARROW_PIXELS = 560;
const OPTIONS = {
  collapseUnchanged: { margin: 3, minSize: 8 },
  diffConfig: { scanLimit: 5000, timeout: 500 },
  gutter: true,
};

function Caption({ title, value }: Side): ReactNode {
  const ends = value === undefined || editorText(value) === undefined ? "LF" : lineEndsOf(value);
  return (
    <span>
      <strong>{title}</strong>
      {value === undefined ? t("does not exist") : size(value.length)}
      {ends !== "LF" && ` · ${ends === "mixed" ? t("mixed line ends") : ends}`}
    </span>
  );
}

export default function Difference({ name, left, right, checkAs }: DifferenceProps): ReactNode {
  const parent = useRef<HTMLDivElement>(null);
  const { a, b, isText } = useMemo(() => {
    const values = [left.value ?? NO_BYTES, right.value ?? NO_BYTES];
    const texts = values.map(editorText);
    const isText = !texts.includes(undefined);
    const [a = "", b = ""] = isText ? texts : values.map(hexDump);
    return { a, b, isText };
  }, [left.value, right.value]);
  const { data: mistake } = useQuery({
    queryKey: ["syntax", checkAs, b],
    queryFn: () => (checkAs && isText ? mistakeIn(b, checkAs) : null),
    ...FIXED,
  });

  useEffect(() => {
    if (!parent.current) return;
    const side = (label: string): Extension => [
      setup(label, isText ? formatOf(name, b || a) : "text"),
      isText ? lineNumbers() : [],
      EditorView.lineWrapping,
      EditorView.editable.of(false),
      EditorState.readOnly.of(true),
    ];
    const view =
      parent.current.clientWidth < NARROW_PIXELS || !isText
        ? new EditorView({
            parent: parent.current,
            doc: b,
            extensions: [
              side(right.title),
              unifiedMergeView({ ...OPTIONS, original: a, mergeControls: false }),
            ],
          })
        : new MergeView({
            ...OPTIONS,
            parent: parent.current,
            a: { doc: a, extensions: side(left.title) },
            b: { doc: b, extensions: side(right.title) },
          });
    return () => view.destroy();
  }, [a, b, isText, name, left.title, right.title]);

  const differsUnseen = a === b && left.value && right.value && left.value !== right.value;
  return (
    <>
      {mistake && (
        <Notice tone="warn" title={t("The new value has a syntax error")}>
          {t("Line {line}: {message}", { ...mistake })}
        </Notice>
      )}
      {differsUnseen && (
        <Notice tone="info" title={t("Only the line ends or the byte order mark differ.")} />
      )}
      <figure className="difference">
        <figcaption>
          <Caption {...left} />
          <Caption {...right} />
        </figcaption>
        <div ref={parent} />
      </figure>
    </>
  );
}
