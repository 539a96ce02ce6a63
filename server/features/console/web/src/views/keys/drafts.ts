// SPDX-License-Identifier: Apache-2.0
//
// Edits that are not saved. They outlast navigation and an ended session. Values may be secrets, so
// they stay in memory, and the browser asks before it leaves the page.

import { type Datum } from "../../api/keys";
import { type Delivery } from "../../api/rollouts";
import { type Bytes } from "../../data/bytes";
import { createStore, useStore } from "../../data/store";

type Base = Pick<Datum, "value" | "lease">;

export interface Draft {
  /** What the edit began with. Null for a new key. */
  base: Base | null;
  text: string;
  /** The key before it was deleted during the edit. Its line ends still count. */
  former?: Base;
  message?: string;
  delivery?: Delivery;
}

const drafts = createStore<ReadonlyMap<Bytes, Draft>>(new Map());
let owner = "";

export function useDrafts(): ReadonlyMap<Bytes, Draft> {
  return useStore(drafts);
}

export function setDraft(key: Bytes, draft: Draft | undefined): void {
  const changed = new Map(drafts.get());
  if (draft) changed.set(key, draft);
  else changed.delete(key);
  drafts.set(changed);
}

export function dropAllDrafts(): void {
  drafts.set(new Map());
}

/** Drops the drafts of any other user. */
export function keepDraftsOf(user: string): void {
  if (owner && user !== owner) dropAllDrafts();
  owner = user;
}

window.addEventListener("beforeunload", (event) => {
  if (drafts.get().size > 0) event.preventDefault();
});
