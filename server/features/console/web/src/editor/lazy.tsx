// SPDX-License-Identifier: Apache-2.0
//
// CodeMirror is larger than the rest of the console, so it loads when the first value is shown.
// React's Suspense would hold the result back for 300 ms.

import { useQuery } from "@tanstack/react-query";
import { type ComponentType, type ReactNode } from "react";
import { Loading, Notice } from "../components/basics";
import { isSealed } from "../data/sealed";
import { t } from "../language/translate";
import { type DifferenceProps } from "./difference";
import { type EditorProps } from "./editor";

interface Parts {
  Editor: ComponentType<EditorProps>;
  Difference: ComponentType<DifferenceProps>;
}

async function load(): Promise<Parts> {
  const [editor, difference] = await Promise.all([import("./editor"), import("./difference")]);
  return { Editor: editor.default, Difference: difference.default };
}

/** A view calls it early, so that the editor loads while the value is read. */
export function useEditorParts(): Parts | undefined {
  return useQuery({
    queryKey: ["editor"],
    queryFn: load,
    staleTime: "static",
    gcTime: Infinity,
    throwOnError: true,
  }).data;
}

export function Editor(props: EditorProps): ReactNode {
  const parts = useEditorParts();
  return parts ? <parts.Editor {...props} /> : <Loading />;
}

export function Difference(props: DifferenceProps): ReactNode {
  const parts = useEditorParts();
  if (isSealed(props.left.value) || isSealed(props.right.value))
    return <Notice tone="info" title={t("This changes a secret, so neither side is shown.")} />;
  return parts ? <parts.Difference {...props} /> : <Loading />;
}
