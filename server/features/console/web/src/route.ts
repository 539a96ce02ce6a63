// SPDX-License-Identifier: Apache-2.0
//
// The place in the console is in the URL's fragment: #/keys?key=/app/db.yaml. So the names of keys
// reach no proxy's log, and nothing cleans "//" or ".." out of them.

import { useMemo, useSyncExternalStore } from "react";
import { type Bytes, fromUrl, toUrl } from "./data/bytes";

export type View =
  | "keys"
  | "history"
  | "review"
  | "folders"
  | "transfer"
  | "nacos"
  | "services"
  | "cluster"
  | "health"
  | "users";

export interface RouteParameters {
  key?: Bytes;
  prefix?: Bytes;
  other?: Bytes;
  tab?: string;
  proposal?: string;
  revision?: string;
}

export interface Route extends RouteParameters {
  view: string;
}

export function linkTo(view: View, place: RouteParameters = {}): string {
  const fields = (Object.entries(place) as [string, Bytes | undefined][]).flatMap(
    ([name, value]) => (value === undefined ? [] : [`${name}=${toUrl(value)}`]),
  );
  return `#/${view}${fields.length > 0 ? "?" : ""}${fields.join("&")}`;
}

export function goTo(view: View, place: RouteParameters = {}): void {
  location.hash = linkTo(view, place);
}

function routeOf(hash: string): Route {
  const [, view = "", query = ""] = /^#\/([^?]*)\??(.*)$/s.exec(hash) ?? [];
  const field = (name: string): Bytes | undefined => {
    const found = query.split("&").find((pair) => pair.startsWith(`${name}=`));
    return found === undefined ? undefined : fromUrl(found.slice(name.length + 1));
  };
  return {
    view: view || "keys",
    key: field("key"),
    prefix: field("prefix"),
    other: field("other"),
    tab: field("tab"),
    proposal: field("proposal"),
    revision: field("revision"),
  };
}

function onHashChange(listener: () => void): () => void {
  window.addEventListener("hashchange", listener);
  return () => window.removeEventListener("hashchange", listener);
}

export function useRoute(): Route {
  const hash = useSyncExternalStore(onHashChange, () => location.hash);
  return useMemo(() => routeOf(hash), [hash]);
}
