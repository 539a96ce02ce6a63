// SPDX-License-Identifier: Apache-2.0
//
// A secret is an age file (docs/secrets.md). The console encrypts, and never decrypts.

import { type Bytes, fromText } from "./bytes";

export function isSealed(value: Bytes | undefined): boolean {
  return /^(age-encryption\.org\/v1\n|[ \t\r\n]*-----BEGIN AGE ENCRYPTED FILE-----)/.test(
    value ?? "",
  );
}

/** The library loads at the first secret. */
export async function seal(plain: Uint8Array, recipients: string[]): Promise<Bytes> {
  const { Encrypter, armor } = await import("age-encryption");
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  // Plain HTTP lacks WebCrypto. The library uses its own code only after this error.
  const refuse = (): never => {
    throw new DOMException("", "NotSupportedError");
  };
  if (!("subtle" in crypto))
    Object.defineProperty(crypto, "subtle", { value: { importKey: refuse }, configurable: true });
  try {
    return fromText(armor.encode(await encrypter.encrypt(plain)));
  } finally {
    // The real property belongs to the prototype, and stays.
    Reflect.deleteProperty(crypto, "subtle");
  }
}
