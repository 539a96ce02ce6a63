// SPDX-License-Identifier: Apache-2.0
//
// The browser's part of the authorization code flow. The member talks to the provider, so the page
// connects to no other origin.

import { createStore, keptStore } from "../data/store";
import { t } from "../language/translate";
import { call } from "./call";
import { type Granted, replaceSession } from "./credentials";

/** Some providers send groups only for that scope, and others refuse the scope. */
type Round = "first" | "with groups" | "last";

interface Attempt {
  round: Round;
  url: string;
  state: string;
  grant: object;
  place: string;
}

const attempt = keptStore("sessionStorage", "sign-on");
/** A tab that has only visited the provider passes the redirect to the one that began. */
const tabs = new BroadcastChannel("datum.sign-on");

/** Why the last attempt has failed. */
export const signOnFailure = createStore("");

/** Empty without single sign-on. */
export async function readProvider(): Promise<string> {
  return (await call<{ name?: string }>("/datum/v1/signon/provider")).name ?? "";
}

/** Returns where the browser goes. */
async function begin(round: Round): Promise<string> {
  const redirect_uri = new URL(".", location.href).href;
  const request = round === "with groups" ? { redirect_uri, with_groups: true } : { redirect_uri };
  const begun = await call<{ url: string }>("/datum/v1/signon/code", request);
  attempt.set(JSON.stringify({ ...begun, round, place: location.hash }));
  return begun.url;
}

export async function beginSignOn(inNewTab: boolean): Promise<void> {
  signOnFailure.set("");
  const url = await begin("first");
  if (inNewTab) window.open(url, "_blank", "noopener");
  else location.assign(url);
}

/** The state keeps other sites from logging this tab in as somebody else. */
function takeAttempt(redirect: URLSearchParams): Attempt | undefined {
  const begun = JSON.parse(attempt.get() ?? "null") as Attempt | null;
  if (begun?.state !== redirect.get("state")) return undefined;
  attempt.set(null);
  return begun;
}

/** Returns where the browser goes for another round, if that is needed. */
async function redeem(
  { grant, round }: Attempt,
  redirect: URLSearchParams,
): Promise<string | undefined> {
  const code = redirect.get("code");
  try {
    if (round === "with groups" && redirect.get("error") === "invalid_scope")
      return await begin("last");
    if (!code) throw new Error(redirect.get("error_description") ?? redirect.get("error") ?? "");
    const granted = await call<Granted & { lacks_groups?: boolean }>("/datum/v1/signon/token", {
      code: { ...grant, code },
      may_begin_again: round === "first",
    });
    if (granted.lacks_groups) return await begin("with groups");
    replaceSession(granted);
  } catch (error) {
    signOnFailure.set(error instanceof Error ? error.message : String(error));
  }
  return undefined;
}

/** Ends the flow if the provider has sent the browser here. Call it once, before the page is shown. */
export async function finishSignOn(): Promise<void> {
  const query = location.search;
  tabs.onmessage = ({
    data,
  }: MessageEvent<{ offered?: string; taken?: string; next?: string }>) => {
    if (data.taken === query && data.next) location.assign(data.next);
    else if (data.taken === query) window.close();
    const offered = new URLSearchParams(data.offered);
    const own = takeAttempt(offered);
    if (!own) return;
    void redeem(own, offered).then((next) => tabs.postMessage({ taken: data.offered, next }));
  };
  const redirect = new URLSearchParams(query);
  if (!redirect.has("state")) return;
  const begun = takeAttempt(redirect);
  // The code must not stay in the browser's history.
  history.replaceState(null, "", location.pathname + (begun?.place ?? ""));
  if (begun) {
    const next = await redeem(begun, redirect);
    if (next) location.assign(next);
    return;
  }
  tabs.postMessage({ offered: query });
  signOnFailure.set(t("This log-in was not begun in this tab."));
}
