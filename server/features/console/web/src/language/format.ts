// SPDX-License-Identifier: Apache-2.0
//
// Numbers, sizes and times as people read them.

import { locale } from "./translate";

type Integer = string | number | undefined;

const UNITS = [
  ["day", 86_400],
  ["hour", 3600],
  ["minute", 60],
  ["second", 1],
] as const;

export function count(integer: Integer = 0): string {
  return BigInt(integer).toLocaleString(locale());
}

/** Members, clusters and leases have their ids in hex, as in etcdctl. */
export function hexId(id: Integer = 0): string {
  return BigInt.asUintN(64, BigInt(id)).toString(16);
}

export function size(bytes: Integer = 0): string {
  const names = ["B", "KiB", "MiB", "GiB", "TiB"];
  const step = Math.min(names.length - 1, Math.floor(Math.log2(Math.max(1, Number(bytes))) / 10));
  const amount = Number(bytes) / 1024 ** step;
  const digits = { maximumFractionDigits: amount < 100 ? 1 : 0 };
  return `${amount.toLocaleString(locale(), digits)} ${names[step]}`;
}

function unitOf(seconds: number): (typeof UNITS)[number] {
  return UNITS.find(([, length]) => Math.abs(seconds) >= length) ?? UNITS[3];
}

export function duration(seconds: number): string {
  const [unit, length] = unitOf(seconds);
  const style = { style: "unit", unit, unitDisplay: "long", maximumFractionDigits: 1 } as const;
  return (seconds / length).toLocaleString(locale(), style);
}

/** "3 minutes ago", or "in 20 days". */
export function relative(time: number, now: number): string {
  const seconds = (time - now) / 1000;
  const [unit, length] = unitOf(seconds);
  return new Intl.RelativeTimeFormat(locale()).format(Math.trunc(seconds / length), unit);
}

export function dateAndTime(time: number): string {
  const style = { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23" } as const;
  return new Date(time).toLocaleString(locale(), style);
}

export function timeOfDay(time: number, timeStyle: "short" | "medium" = "medium"): string {
  return new Date(time).toLocaleTimeString(locale(), { timeStyle, hourCycle: "h23" });
}
