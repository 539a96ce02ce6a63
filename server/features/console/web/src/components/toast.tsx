// SPDX-License-Identifier: Apache-2.0
//
// Says for a few seconds that something has succeeded.

import { CircleCheck } from "lucide-react";
import { type ReactNode } from "react";
import { createStore, useStore } from "../data/store";

const SHOWN_MS = 5000;

const current = createStore("");
let timer: number | undefined;

export function toast(text: string): void {
  current.set(text);
  clearTimeout(timer);
  timer = setTimeout(() => current.set(""), SHOWN_MS);
}

export function Toast(): ReactNode {
  const text = useStore(current);
  return (
    <div role="status" aria-live="polite">
      {text && (
        <p className="toast">
          <CircleCheck />
          {text}
        </p>
      )}
    </div>
  );
}
