// SPDX-License-Identifier: Apache-2.0
//
// The browser's part of the authorization code flow. The member talks to the provider, so the page
// connects to no other origin.

import { createStore, keptStore } from "../data/store";
import { t } from "../language/translate";
import { call } from "./call";
import { type Granted, replaceSession } from "./credentials";

interface Attempt {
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

export async function beginSignOn(inNewTab: boolean): Promise<void> {
  signOnFailure.set("");
  const redirect_uri = new URL(".", location.href).href;
  const begun = await call<Omit<Attempt, "place">>("/datum/v1/signon/code", { redirect_uri });
  attempt.set(JSON.stringify({ ...begun, place: location.hash }));
  if (inNewTab) window.open(begun.url, "_blank", "noopener");
  else location.assign(begun.url);
}

/** The state keeps other sites from logging this tab in as somebody else. */
function takeAttempt(redirect: URLSearchParams): Attempt | undefined {
  const begun = JSON.parse(attempt.get() ?? "null") as Attempt | null;
  if (begun?.state !== redirect.get("state")) return undefined;
  attempt.set(null);
  return begun;
}

async function redeem({ grant }: Attempt, redirect: URLSearchParams): Promise<void> {
  const code = redirect.get("code");
  if (!code)
    return signOnFailure.set(redirect.get("error_description") ?? redirect.get("error") ?? "");
  try {
    replaceSession(await call<Granted>("/datum/v1/signon/token", { code: { ...grant, code } }));
  } catch (error) {
    signOnFailure.set(error instanceof Error ? error.message : String(error));
  }
}

/** Ends the flow if the provider has sent the browser here. Call it once, before the page is shown. */
export async function finishSignOn(): Promise<void> {
  const query = location.search;
  tabs.onmessage = ({ data }: MessageEvent<{ offered?: string; taken?: string }>) => {
    if (data.taken === query) window.close();
    const offered = new URLSearchParams(data.offered);
    const own = takeAttempt(offered);
    if (!own) return;
    tabs.postMessage({ taken: data.offered });
    void redeem(own, offered);
  };
  const redirect = new URLSearchParams(query);
  if (!redirect.has("state")) return;
  const begun = takeAttempt(redirect);
  // The code must not stay in the history.
  history.replaceState(null, "", location.pathname + (begun?.place ?? ""));
  if (begun) return redeem(begun, redirect);
  tabs.postMessage({ offered: query });
  signOnFailure.set(t("This log-in was not begun in this tab."));
}
