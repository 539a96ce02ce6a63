// SPDX-License-Identifier: Apache-2.0
//
// The device flow at stand-ins, each with what is peculiar to one provider. No browser runs.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { Cluster } from "./cluster";
import { datumctl } from "./datumctl";
import { Provider } from "./provider";

/** Returns fields that replace those of the usual answer. */
type Trait = (path: string, form: Record<string, string>, hasBasic: boolean) => object | false;

const signer = await Provider.start({ users: {}, roles: { developers: ["app"] } });
let trait: Trait = () => false;
let begun: Record<string, string> = {};

const server = createServer(
  (request, response) =>
    void text(request).then((body) => {
      const form = Object.fromEntries(new URLSearchParams(body));
      if (request.url === "/device") begun = form;
      const answer = {
        issuer: url,
        jwks_uri: `${signer.url}/jwks`,
        device_authorization_endpoint: `${url}/device`,
        token_endpoint: `${url}/token`,
        scopes_supported: ["groups"],
        device_code: "the-code",
        verification_uri: url,
        interval: 1,
        // Entra ID and Okta send no email_verified.
        id_token: signer.mint({
          iss: url,
          sub: "1",
          email: "ann@example.com",
          groups: ["developers"],
        }),
        ...(request.method === "POST" &&
          trait(request.url!, form, "authorization" in request.headers)),
      };
      response.writeHead("error" in answer ? 400 : 200).end(JSON.stringify(answer));
    }),
);
await once(server.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const cluster = await Cluster.start({ names: ["n1"], flags: signer.flags({ url }) });
after(async () => {
  await cluster.stop();
  server.close();
});

const hashOf = (verifier = "") => createHash("sha256").update(verifier).digest("base64url");
const TRAITS: Record<string, Trait> = {
  "Keycloak needs PKCE": (path, form) =>
    (path === "/device"
      ? !form.code_challenge
      : hashOf(form.code_verifier) !== begun.code_challenge) && { error: "invalid_request" },
  "Keycloak lists the scopes of other clients": () =>
    /groups/.test(begun.scope) && { error: "invalid_scope" },
  "Okta takes only Basic": (_, form, hasBasic) =>
    (!hasBasic || "client_id" in form) && { error: "invalid_client" },
  "Google has another name for the address": () => ({
    verification_uri: "",
    verification_url: url,
  }),
  "Dex misses the secret only later": (path) =>
    path === "/token" && !begun.client_secret && { error: "expired_token" },
};

for (const [name, own] of Object.entries(TRAITS)) {
  void test(name, async () => {
    trait = own;
    const { stdout, stderr } = await datumctl(cluster, "login");
    assert.match(stdout, /sso:company:ann@example.com/);
    assert.match(stderr, /authentication is off/);
  });
}

void test("a refusal has the provider's reason, and no secret", async () => {
  trait = (path, form) =>
    path === "/token" && {
      error: "not_allowed",
      error_description: `${form.device_code} is banned`,
    };
  await assert.rejects(datumctl(cluster, "login"), /not_allowed: \*\*\* is banned/);
});
