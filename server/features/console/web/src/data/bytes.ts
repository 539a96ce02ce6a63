// SPDX-License-Identifier: Apache-2.0
//
// Keys and values are bytes. Here they are strings with one character for each byte, so they
// compare, sort and serve as keys of maps as they do in the store.

export type Bytes = string & { readonly isBytes: true };

export const NO_BYTES = "" as Bytes;

const STRICT = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
// A function takes only so many arguments.
const PIECE = 8192;

export function fromArray(array: Uint8Array): Bytes {
  let bytes = "";
  for (let at = 0; at < array.length; at += PIECE) {
    bytes += String.fromCharCode(...array.subarray(at, at + PIECE));
  }
  return bytes as Bytes;
}

export function toArray(bytes: Bytes): Uint8Array<ArrayBuffer> {
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at++) array[at] = bytes.charCodeAt(at);
  return array;
}

export function fromText(text: string): Bytes {
  return fromArray(new TextEncoder().encode(text));
}

/** Undefined if the bytes are not UTF-8. */
export function toText(bytes: Bytes): string | undefined {
  try {
    return STRICT.decode(toArray(bytes));
  } catch {
    return undefined;
  }
}

export function fromBase64(base64 = ""): Bytes {
  return atob(base64) as Bytes;
}

export function toBase64(bytes: Bytes): string {
  return btoa(bytes);
}

export function join(...parts: Bytes[]): Bytes {
  return parts.join("") as Bytes;
}

export function slice(bytes: Bytes, from: number, to?: number): Bytes {
  return bytes.slice(from, to) as Bytes;
}

export function hexOfByte(byte: string): string {
  return byte.charCodeAt(0).toString(16).padStart(2, "0");
}

function escaped(bytes: string): string {
  return Array.from(bytes, (byte) => `\\x${hexOfByte(byte)}`).join("");
}

/** Escapes what is invisible or turns the direction of text, so that no name poses as another. */
export function visible(text: string): string {
  // Also a backslash that would read as the start of an escape.
  const misleading = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]| $|\\(?=x[\da-f]{2})/gu;
  return text.replace(misleading, (hidden) => escaped(fromText(hidden)));
}

/** A key as people read it. */
export function shown(key: Bytes): string {
  const text = toText(key);
  return text === undefined ? key.replace(/[^ -~]| $|\\/g, escaped) : visible(text);
}

export function toUrl(bytes: Bytes): string {
  return bytes.replace(/[^\w/.~:@-]/g, (byte) => `%${hexOfByte(byte).toUpperCase()}`);
}

/** Also takes what a person has typed: letters beyond ASCII, and a lone percent sign. */
export function fromUrl(text: string): Bytes {
  const byteOf = (_: string, hex: string): string => String.fromCharCode(parseInt(hex, 16));
  return fromText(text).replace(/%([\da-f]{2})/gi, byteOf) as Bytes;
}

export function hexDump(bytes: Bytes): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.slice(at, at + 16);
    const hex = Array.from(row, hexOfByte).join(" ").padEnd(47);
    lines.push(`${at.toString(16).padStart(8, "0")}  ${hex}  ${row.replace(/[^ -~]/g, ".")}`);
  }
  return lines.join("\n");
}
