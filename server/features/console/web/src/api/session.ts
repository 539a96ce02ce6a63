// SPDX-License-Identifier: Apache-2.0
//
// Who the person is, and what the console offers to them. The server judges each call again.

import { createContext, useContext } from "react";
import { type Limits } from "../data/plan";
import { type KeyRange, covers } from "../data/range";
import { createStore } from "../data/store";
import { IS_READ_ONLY } from "../page";
import { type Mode } from "./archive";
import { type WireRange, call, fromWire, renewToken } from "./call";
import { refreshToken, replaceSession } from "./credentials";

export interface Rights {
  authEnabled: boolean;
  user: string;
  isAdmin: boolean;
  readable: KeyRange[];
  writable: KeyRange[];
  limits: Limits;
}

export interface Session extends Rights {
  mode: Mode;
}

async function readRights(): Promise<Rights> {
  const answer = await call<{
    auth_enabled?: boolean;
    user?: string;
    is_admin?: boolean;
    readable?: WireRange[];
    editable?: WireRange[];
    writable?: WireRange[];
    edit_bytes_max?: string;
    apply_bytes_max?: string;
  }>("/datum/v1/session");
  return {
    authEnabled: answer.auth_enabled ?? false,
    user: answer.user ?? "",
    isAdmin: answer.is_admin ?? false,
    readable: (answer.readable ?? []).map(fromWire),
    writable: (answer.editable ?? answer.writable ?? []).map(fromWire),
    limits: {
      editBytes: Number(answer.edit_bytes_max ?? Infinity),
      applyBytes: Number(answer.apply_bytes_max ?? Infinity),
    },
  };
}

export async function readSession(): Promise<Rights> {
  const rights = await readRights();
  if (!rights.authEnabled || rights.user || !refreshToken.get()) return rights;
  // A token also ends early, if the provider withdraws its key.
  await renewToken();
  return readRights();
}

export async function authenticate(name: string, password: string): Promise<string> {
  return (await call<{ token: string }>("/v3/auth/authenticate", { name, password })).token;
}

export async function logIn(name: string, password: string): Promise<void> {
  replaceSession(await authenticate(name, password));
}

/** True after a logout of which the provider knows nothing. */
export const isUnrevoked = createStore(false);

export function endSession(): void {
  const refresh_token = refreshToken.get();
  replaceSession(null);
  isUnrevoked.set(false);
  if (!refresh_token) return;
  call<{ is_not_offered?: boolean }>("/datum/v1/signon/revoke", { refresh_token }).then(
    (answer) => isUnrevoked.set(answer.is_not_offered ?? false),
    () => isUnrevoked.set(true),
  );
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("no session");
  return session;
}

export function mayRead(session: Session, range: KeyRange): boolean {
  return covers(session.readable, range);
}

export function offersEditing(session: Session): boolean {
  return !IS_READ_ONLY && session.mode === "inCharge";
}

/** Each write compares a revision, and so needs the right to read too. */
export function mayEdit(session: Session, range: KeyRange): boolean {
  return offersEditing(session) && mayRead(session, range) && covers(session.writable, range);
}
