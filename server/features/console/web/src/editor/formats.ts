// SPDX-License-Identifier: Apache-2.0
//
// The formats of values that the editor knows.

export type Format = "json" | "yaml" | "properties" | "text";

/** By the key's ending. Without a known one, only JSON is easy to tell. */
export function formatOf(key: string, text: string): Format {
  const ending = /\.(\w+)$/.exec(key)?.[1]?.toLowerCase();
  if (ending === "json" || ending === "properties") return ending;
  if (ending === "yaml" || ending === "yml") return "yaml";
  return /^\s*(\{\s*["}]|\[\s*[{"\]])/.test(text) && ending !== "txt" ? "json" : "text";
}
