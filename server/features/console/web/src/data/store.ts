// SPDX-License-Identifier: Apache-2.0
//
// A value outside of React that components can follow.

import { useSyncExternalStore } from "react";

export interface Store<T> {
  get: () => T;
  set: (value: T) => void;
  subscribe: (listener: () => void) => () => void;
}

export function createStore<T>(initial: T): Store<T> {
  let current = initial;
  const listeners = new Set<() => void>();
  return {
    get: () => current,
    set: (value) => {
      current = value;
      listeners.forEach((listener) => listener());
    },
    subscribe: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

/** A store that outlives a reload, if the browser allows that. Null stands for no value. */
export function keptStore(
  where: "localStorage" | "sessionStorage",
  name: string,
): Store<string | null> {
  const item = `datum.${name}`;
  let storage: Storage | undefined;
  try {
    storage = window[where];
  } catch {
    // Browsers that block cookies also block storage.
  }
  const store = createStore(storage?.getItem(item) ?? null);
  store.subscribe(() => {
    const value = store.get();
    if (value === null) storage?.removeItem(item);
    else storage?.setItem(item, value);
  });
  return store;
}

export function useStore<T>(store: Store<T>): T {
  return useSyncExternalStore(store.subscribe, store.get);
}
