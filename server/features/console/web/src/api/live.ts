// SPDX-License-Identifier: Apache-2.0
//
// Keeps the queries about keys current.
//
// A watch only says that something has changed. It ends with its first event, and the next one
// begins after a pause. So a cluster with many writes costs the page one round of reads a second.

import { useEffect } from "react";
import { type KeyRange } from "../data/range";
import { READ_ONLY, post, toWire } from "./call";
import { queries } from "./queries";
import { useSession } from "./session";

const PAUSE_MS = 1000;
// A proxy may hold back all of a stream. The page then reads again after this time.
const HELD_BACK_MS = 3000;
const KEYS = { queryKey: ["keys"] };

async function readAgain(): Promise<void> {
  // A read that is under way may be older than the change.
  if (queries.isFetching(KEYS) > 0) await queries.refetchQueries(KEYS, { cancelRefetch: false });
  await queries.invalidateQueries(KEYS);
}

/** Returns at the first change, or when the watch ends. */
async function watchOnce(ranges: KeyRange[], signal: AbortSignal): Promise<void> {
  const requests = ranges.map((range) => JSON.stringify({ create_request: toWire(range) }));
  const heldBack = new AbortController();
  const timer = setTimeout(() => heldBack.abort(), HELD_BACK_MS);
  const response = await post(
    "/v3/watch",
    requests.join("\n"),
    AbortSignal.any([signal, heldBack.signal]),
  );
  if (!response.body) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let unread = "";
  let waiting = ranges.length;
  try {
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      clearTimeout(timer);
      unread += piece.value;
      if (/"(canceled|error)"/.test(unread)) {
        if (unread.includes(READ_ONLY)) await queries.invalidateQueries({ queryKey: ["archive"] });
        return await queries.invalidateQueries({ queryKey: ["session"] });
      }
      if (unread.includes('"events"')) return;
      const lines = unread.split("\n");
      unread = lines.pop() ?? "";
      waiting -= lines.length;
      // All watches exist, so no change falls between this read and them.
      if (lines.length > 0 && waiting === 0) await readAgain();
    }
  } finally {
    await reader.cancel();
  }
}

async function follow(ranges: KeyRange[], signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    // If the member is gone, the reads show that.
    await watchOnce(ranges, signal).catch(() => undefined);
    if (signal.aborted) return;
    await readAgain();
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

export function useLiveKeys(ranges: KeyRange[]): void {
  // A fenced cluster refuses watches, and its keys do not change.
  const isFenced = useSession().mode === "fenced";
  useEffect(() => {
    if (ranges.length === 0 || isFenced) return;
    let running = new AbortController();
    // A browser opens only six connections to a member, so hidden tabs give theirs back.
    const restart = (): void => {
      running.abort();
      running = new AbortController();
      if (!document.hidden) void follow(ranges, running.signal);
    };
    restart();
    document.addEventListener("visibilitychange", restart);
    return () => {
      document.removeEventListener("visibilitychange", restart);
      running.abort();
    };
  }, [ranges, isFenced]);
}
