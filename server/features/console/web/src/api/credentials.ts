// SPDX-License-Identifier: Apache-2.0
//
// The token of this tab. Only a header of its calls carries it.

import { createStore, keptStore } from "../data/store";

/** The answer of SignOn.Token. */
export interface Granted {
  token: string;
  refresh_token?: string;
  expires_in_seconds: number;
}

export const token = keptStore("sessionStorage", "token");
export const refreshToken = keptStore("sessionStorage", "refresh-token");
/** In milliseconds since 1970. Null unless the token is from single sign-on. */
export const renewAt = keptStore("sessionStorage", "renew-at");
/** Rises with each log-in and log-out, but not with a renewal, which must leave the page as it is. */
export const sessionNumber = createStore(0);

export function keepGranted(granted: Granted): void {
  const seconds = granted.expires_in_seconds;
  token.set(granted.token);
  refreshToken.set(granted.refresh_token ?? null);
  renewAt.set(String(Date.now() + 1000 * Math.max(seconds - 30, seconds / 2)));
}

/** Takes the token of a local user, the tokens of single sign-on, or null for a log-out. */
export function replaceSession(next: string | Granted | null): void {
  if (next === null || typeof next === "string") {
    token.set(next);
    refreshToken.set(null);
    renewAt.set(null);
  } else {
    keepGranted(next);
  }
  sessionNumber.set(sessionNumber.get() + 1);
}
