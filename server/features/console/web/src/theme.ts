// SPDX-License-Identifier: Apache-2.0
//
// Light or dark: as the system says, until the person chooses.

import { createStore, keptStore } from "./data/store";

const system = window.matchMedia("(prefers-color-scheme: dark)");
const chosen = keptStore("localStorage", "theme");

export const isDark = createStore(false);

function update(): void {
  const dark = chosen.get() === null ? system.matches : chosen.get() === "dark";
  document.documentElement.dataset.theme = dark ? "dark" : "light";
  isDark.set(dark);
}

export function switchTheme(): void {
  chosen.set(isDark.get() ? "light" : "dark");
}

chosen.subscribe(update);
system.addEventListener("change", update);
update();
