// SPDX-License-Identifier: Apache-2.0
//
// What the server has written into the page.

import { fromBase64, shown } from "./data/bytes";

function setting(name: string): string | undefined {
  return document.querySelector<HTMLMetaElement>(`meta[name=datum-${name}]`)?.content;
}

export const IS_READ_ONLY = setting("mode") === "read";

/** Names the cluster. It may be empty. */
export const LABEL = shown(fromBase64(setting("label")));
export const LABEL_COLOR = setting("color");

/** The content security policy allows only styles that have it. */
export const NONCE = document.querySelector<HTMLScriptElement>("script[nonce]")?.nonce ?? "";

export const LICENCES_URL = document.querySelector<HTMLLinkElement>("link[rel=license]")?.href;

export const SERVES_NACOS = setting("nacos") === "on";
