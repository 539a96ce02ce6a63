// SPDX-License-Identifier: Apache-2.0
//
// Calls to the JSON gateway of the member that served the page. The gateway leaves out fields with
// default values, and writes 64-bit integers as strings. They stay strings, and so stay exact.

import { fromBase64, toBase64 } from "../data/bytes";
import { type KeyRange } from "../data/range";
import { type Granted, keepGranted, refreshToken, renewAt, token } from "./credentials";

/** gRPC's codes, and ours for a call without an answer, or with one that is not the gateway's. */
export const Code = {
  foreignAnswer: -2,
  noAnswer: -1,
  invalidArgument: 3,
  notFound: 5,
  permissionDenied: 7,
  aborted: 10,
  outOfRange: 11,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** The refusals of a standby and of a fenced cluster begin with this. */
export const READ_ONLY = "datum: read-only:";

const TIMEOUT_MS = 30_000;
const RENEWAL_PAUSE_MS = 5000;

export class ApiError extends Error {
  constructor(
    readonly code: number,
    message: string,
  ) {
    super(message);
  }
}

export function hasCode(error: unknown, code: number): boolean {
  return error instanceof ApiError && error.code === code;
}

let renewal: Promise<void> | undefined;

async function askForToken(): Promise<void> {
  const used = refreshToken.get();
  if (!used) return;
  try {
    const granted = await call<Granted>("/datum/v1/signon/token", { refresh_token: used });
    // The person may have logged out meanwhile.
    if (refreshToken.get() === used) keepGranted(granted);
  } catch (error) {
    if (refreshToken.get() !== used) return;
    if (hasCode(error, Code.unauthenticated) || hasCode(error, Code.permissionDenied))
      refreshToken.set(null);
    else if (hasCode(error, Code.unavailable)) renewAt.set(String(Date.now() + RENEWAL_PAUSE_MS));
  }
}

/** All calls share one renewal, because a refresh token may be good for one use. */
export function renewToken(): Promise<void> {
  return (renewal ??= askForToken().finally(() => (renewal = undefined)));
}

/** The path is relative, so the console also works below a path of a proxy. */
export async function post(path: string, body: string, signal: AbortSignal): Promise<Response> {
  // A timer would not run while the computer sleeps.
  const isDue = Date.now() >= Number(renewAt.get() ?? Infinity);
  if (isDue && !path.startsWith("/datum/v1/signon/")) await renewToken();
  // This header shows the page's origin also behind a proxy that changes Host.
  const headers: Record<string, string> = { "x-datum-console": "1" };
  // Authorization stays free for a proxy's own log-in.
  const own = token.get();
  if (own) headers["grpc-metadata-token"] = own;
  return fetch(`..${path}`, { method: "POST", headers, body, signal });
}

export async function call<Answer>(
  path: string,
  request: object = {},
  timeoutMs = TIMEOUT_MS,
): Promise<Answer> {
  let response: Response;
  let text: string;
  try {
    response = await post(path, JSON.stringify(request), AbortSignal.timeout(timeoutMs));
    text = await response.text();
  } catch (error) {
    throw new ApiError(Code.noAnswer, error instanceof Error ? error.message : String(error));
  }
  const answer = (text.startsWith("{") ? JSON.parse(text) : undefined) as
    Partial<ApiError> | undefined;
  if (response.ok && answer) return answer as Answer;
  const message = answer?.message ?? `HTTP ${response.status}: ${text.slice(0, 200)}`;
  throw new ApiError(
    answer?.code ?? (response.status >= 502 ? Code.noAnswer : Code.foreignAnswer),
    message,
  );
}

export interface WireRange {
  key?: string;
  range_end?: string;
}

export function toWire(range: KeyRange): WireRange {
  return { key: toBase64(range.key), range_end: toBase64(range.end) };
}

export function fromWire(range: WireRange): KeyRange {
  return { key: fromBase64(range.key), end: fromBase64(range.range_end) };
}
