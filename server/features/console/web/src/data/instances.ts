// SPDX-License-Identifier: Apache-2.0
//
// Reads the keys of a service as the server does (common/nacos/instance.h).

import { type Bytes, NO_BYTES, join, slice, toText } from "./bytes";

export const OVERLAY = "+overlay" as Bytes;

// Of the ways in which an address is registered, the first counts.
const SUFFIXES = { session: "+session", beat: "+beat", persistent: "" };

type Fields = Record<string, unknown>;

export interface Instance {
  /** Without a suffix. */
  key: Bytes;
  kind: keyof typeof SUFFIXES;
  address: string;
  cluster: string;
  weight: number;
  healthy: boolean;
  enabled: boolean;
  metadata: [string, string][];
}

function asFields(value: unknown): Fields {
  return typeof value === "object" && value !== null ? (value as Fields) : {};
}

function asText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value ?? null);
}

/** Anybody with the right may write the keys, so a bad value counts as empty. */
export function fieldsIn(value: Bytes = NO_BYTES): Fields {
  try {
    return asFields(JSON.parse(toText(value) ?? ""));
  } catch {
    return {};
  }
}

export function instancesOf(
  prefix: Bytes,
  datums: Map<Bytes, { value: Bytes; lease: string }>,
): Instance[] {
  const suffixesByKey = new Map<Bytes, string[]>();
  for (const whole of datums.keys()) {
    const key = slice(whole, 0, `${whole}+`.indexOf("+", prefix.length));
    suffixesByKey.set(key, [...(suffixesByKey.get(key) ?? []), whole.slice(key.length)]);
  }
  return [...suffixesByKey].flatMap(([key, suffixes]) => {
    const living = (suffix: string): Bytes | undefined => {
      const datum = datums.get(join(key, suffix as Bytes));
      return suffix === "" || datum?.lease !== "0" ? datum?.value : undefined;
    };
    const sessions = new Set(
      suffixes
        .filter((one) => one.split(".")[0] === SUFFIXES.session)
        .flatMap((one) => living(one) || []),
    );
    const kind =
      sessions.size > 0
        ? "session"
        : (["beat", "persistent"] as const).find((one) => living(SUFFIXES[one]));
    if (!kind) return [];
    const stored =
      kind === "session"
        ? [...sessions].flatMap((batch) => Object.values(fieldsIn(batch)).map(asFields))
        : [fieldsIn(living(SUFFIXES[kind]))];
    const overlay = fieldsIn(datums.get(join(key, OVERLAY))?.value);
    return stored
      .filter((own) => own.ip)
      .map((own): Instance => ({
        key,
        kind,
        address: `${asText(own.ip)}:${asText(own.port)}`,
        cluster: asText(own.clusterName ?? "DEFAULT"),
        weight: Number(overlay.weight ?? own.weight ?? 1),
        healthy: kind === "beat" ? living("+healthy") !== undefined : own.healthy !== false,
        enabled: (overlay.enabled ?? own.enabled) !== false,
        metadata: Object.entries({ ...asFields(own.metadata), ...asFields(overlay.metadata) }).map(
          ([name, value]) => [name, asText(value)],
        ),
      }));
  });
}
