// SPDX-License-Identifier: Apache-2.0
//
// What only administrators see: users, roles, limits and retention rules.

import { type Bytes, NO_BYTES, fromBase64, toBase64 } from "../data/bytes";
import { type KeyRange } from "../data/range";
import { type WireRange, call, fromWire, toWire } from "./call";

export const ROOT = "root";

export async function listUsers(): Promise<string[]> {
  return (await call<{ users?: string[] }>("/v3/auth/user/list")).users ?? [];
}

export async function rolesOf(name: string): Promise<string[]> {
  return (await call<{ roles?: string[] }>("/v3/auth/user/get", { name })).roles ?? [];
}

export async function addUser(name: string, password: string): Promise<void> {
  await call("/v3/auth/user/add", { name, password });
}

export async function deleteUser(name: string): Promise<void> {
  await call("/v3/auth/user/delete", { name });
}

export async function setPassword(name: string, password: string): Promise<void> {
  await call("/v3/auth/user/changepw", { name, password });
}

export async function grantRole(user: string, role: string): Promise<void> {
  await call("/v3/auth/user/grant", { user, role });
}

export async function revokeRole(name: string, role: string): Promise<void> {
  await call("/v3/auth/user/revoke", { name, role });
}

/** Afterwards root has this password and the role root, so nobody is locked out. */
export async function enableAuthentication(password: string): Promise<void> {
  const exists = (await listUsers()).includes(ROOT);
  await (exists ? setPassword : addUser)(ROOT, password);
  await grantRole(ROOT, ROOT);
  await call("/v3/auth/enable");
}

export type Access = "READ" | "WRITE" | "READWRITE";

export interface Permission {
  access: Access;
  range: KeyRange;
}

export async function listRoles(): Promise<string[]> {
  return (await call<{ roles?: string[] }>("/v3/auth/role/list")).roles ?? [];
}

export async function permissionsOf(role: string): Promise<Permission[]> {
  const { perm = [] } = await call<{ perm?: (WireRange & { permType?: Access })[] }>(
    "/v3/auth/role/get",
    { role },
  );
  return perm.map((one) => ({ access: one.permType ?? "READ", range: fromWire(one) }));
}

export async function addRole(name: string): Promise<void> {
  await call("/v3/auth/role/add", { name });
}

export async function deleteRole(role: string): Promise<void> {
  await call("/v3/auth/role/delete", { role });
}

export async function grantPermission(name: string, { access, range }: Permission): Promise<void> {
  await call("/v3/auth/role/grant", { name, perm: { permType: access, ...toWire(range) } });
}

export async function revokePermission(role: string, range: KeyRange): Promise<void> {
  await call("/v3/auth/role/revoke", { role, ...toWire(range) });
}

/** A maximum of "0" means none. */
export interface Limit {
  name: string;
  user: string;
  prefix: Bytes;
  keys_max: string;
  bytes_max: string;
  requests_per_second: string;
}

export const NO_LIMIT: Limit = {
  name: "",
  user: "",
  prefix: NO_BYTES,
  keys_max: "0",
  bytes_max: "0",
  requests_per_second: "0",
};

export interface LimitInUse extends Limit {
  keys: string;
  bytes: string;
}

export async function listLimits(): Promise<LimitInUse[]> {
  const { limits = [] } = await call<{
    limits?: { limit: Partial<Record<keyof Limit, string>>; keys?: string; bytes?: string }[];
  }>("/datum/v1/limits/list");
  return limits.map(({ limit, keys = "0", bytes = "0" }) => {
    return { ...NO_LIMIT, ...limit, prefix: fromBase64(limit.prefix), keys, bytes };
  });
}

export async function setLimit(limit: Limit): Promise<void> {
  await call("/datum/v1/limits/set", { limit: { ...limit, prefix: toBase64(limit.prefix) } });
}

export async function removeLimit(name: string): Promise<void> {
  await call("/datum/v1/limits/remove", { name });
}

export interface RetentionRule {
  prefix: Bytes;
  versions: string;
  age_seconds: string;
}

export async function listRetention(): Promise<{ rules: RetentionRule[]; bytes: string }> {
  const answer = await call<{
    rules?: Partial<Record<keyof RetentionRule, string>>[];
    retained_bytes?: string;
  }>("/datum/v1/retention/list");
  const rules = (answer.rules ?? []).map((rule) => {
    return { versions: "0", age_seconds: "0", ...rule, prefix: fromBase64(rule.prefix) };
  });
  return { rules, bytes: answer.retained_bytes ?? "0" };
}

export async function setRetention(rule: RetentionRule): Promise<void> {
  await call("/datum/v1/retention/set", { rule: { ...rule, prefix: toBase64(rule.prefix) } });
}

export async function removeRetention(prefix: Bytes): Promise<void> {
  await call("/datum/v1/retention/remove", { prefix: toBase64(prefix) });
}
