// SPDX-License-Identifier: Apache-2.0

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { scenesOn } from "./browser";
import { base64 } from "./cluster";

const KEY = "/shop/secrets/db";
const SECRET = "made-up-Qx7 ${ü}";

const scene = scenesOn({ names: ["n1"] });

scene("a person seals a secret over plain HTTP, and no request has it", async (stage) => {
  const { cluster } = stage;
  const identity = join(cluster.directory, "identity");
  execFileSync("age-keygen", ["-o", identity], { stdio: "ignore" });
  const recipient = execFileSync("age-keygen", ["-y", identity]).toString().trim();
  const opened = async () =>
    execFileSync("age", ["-d", "-i", identity], { input: await cluster.text(KEY) }).toString();
  await cluster.put(KEY, "older plain text");

  const person = await stage.enter();
  const sent: string[] = [];
  person.page.on("request", (request) => sent.push(request.url() + request.postData()));
  await person.visit("review?tab=policies");
  await person.press("Add a policy");
  await person.fill("Prefix", "/shop/secrets/");
  await person.fill("Recipients", recipient);
  await person.confirm("Save");
  await person.sees("is not sealed");

  // Browsers give WebCrypto to each loopback address, but not to a name.
  const { hostname, port } = new URL(cluster.members[0].url);
  const relay = createServer((near) => pipeline(near, connect(+port, hostname), near, () => {}));
  await once(relay.listen(0, "127.0.0.1").unref(), "listening");
  const page = `http://proxy.test:${(relay.address() as AddressInfo).port}/console/#/`;
  await person.page.goto(`${page}keys?key=${KEY}`);
  assert.equal(await person.page.evaluate("crypto.subtle"), undefined);
  await person.sees("This value is not sealed yet");
  await person.press("Replace the secret");
  await person.fill("Secret", SECRET);
  await person.checks("replace");
  await person.press("Seal", person.dialog);
  await person.sees("This changes a secret", person.dialog);
  await person.confirm("Save");
  assert.equal(await opened(), SECRET);
  await person.checks("secret");

  const lines = `${SECRET}\r\nmore\n`;
  await person.page
    .locator("input[type=file]")
    .setInputFiles({ name: "key.pem", mimeType: "text/plain", buffer: Buffer.from(lines) });
  await person.sees("This changes a secret", person.dialog);
  await person.confirm("Save");
  assert.equal(await opened(), lines);

  await person.press("New key");
  await person.fill("Key", `${KEY}2`);
  await person.confirm("Continue");
  await person.press("Set the secret");
  await person.fill("Secret", SECRET);
  await person.press("Seal", person.dialog);
  await person.sees("This changes a secret", person.dialog);
  await person.confirm("Save");
  await person.page.goto(`${page}keys`);
  await person.sees("secrets");
  assert.equal(await person.page.getByText("Go on editing").count(), 0);

  await person.page.goto(`${page}keys?key=${KEY}&tab=history`);
  await person.press("Roll back to this revision", person.page.getByRole("row").nth(2));
  await person.sees("gets an old secret", person.dialog);
  for (const form of ["made-up", base64("made-up-Qx7 ")])
    assert(!sent.some((request) => request.includes(form)));
  assert.equal(await person.page.getByText("BEGIN AGE").count(), 0);
});
