// SPDX-License-Identifier: Apache-2.0
//
// The cache of answers. A query whose name begins with "keys" is repeated after each change.

import { MutationCache, type Query, QueryCache, QueryClient } from "@tanstack/react-query";
import { Code, hasCode } from "./call";

function checkSession(error: Error): void {
  const rightsHaveChanged =
    hasCode(error, Code.unauthenticated) ||
    hasCode(error, Code.permissionDenied) ||
    /user name is empty|revision of auth store is old/.test(error.message);
  if (rightsHaveChanged) void queries.invalidateQueries({ queryKey: ["session"] });
}

export function mayPass(error: unknown): boolean {
  return hasCode(error, Code.noAnswer) || hasCode(error, Code.unavailable);
}

async function readAllAgain(): Promise<void> {
  // These queries go first: they decide which parts of the page remain and need new data.
  const decides = ({ queryKey: [name] }: Query): boolean => name === "session" || name === "names";
  await queries.invalidateQueries({ predicate: decides });
  await new Promise(requestAnimationFrame);
  await new Promise(requestAnimationFrame);
  await queries.invalidateQueries({
    predicate: (query) => !decides(query) && !query.meta?.isFixed,
  });
}

export const queries: QueryClient = new QueryClient({
  queryCache: new QueryCache({
    onError: (error, query) => query.queryKey[0] !== "session" && checkSession(error),
  }),
  mutationCache: new MutationCache({
    onError: checkSession,
    // Also after an error, because a write without an answer may have happened.
    onSettled: () => void readAllAgain(),
  }),
  defaultOptions: {
    queries: {
      // The cluster may be on this machine, so the browser's idea of being offline does not count.
      networkMode: "always",
      retry: false,
      refetchOnWindowFocus: false,
      refetchInterval: ({ state }) => (state.error && mayPass(state.error) ? 2000 : false),
    },
    mutations: { networkMode: "always" },
  },
});

/** For an answer that must not change while a person looks at it, such as a preview. */
export const FIXED = { meta: { isFixed: true }, gcTime: 0 } as const;
