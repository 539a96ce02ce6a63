// SPDX-License-Identifier: Apache-2.0
//
// Single sign-on at a real Keycloak, which tests/release/keycloak.sh has put into DATUM_KEYCLOAK.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdtempSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after } from "node:test";
import { type Page } from "playwright-core";
import { scenesOn } from "./browser";
import { eventually } from "./cluster";
import { datumctl } from "./datumctl";

const port = randomInt(20000, 30000);
const HOME = `http://127.0.0.1:${port}`;
const keycloak = spawn(
  `${process.env.DATUM_KEYCLOAK}/bin/kc.sh`,
  [
    "start-dev",
    "--db=dev-mem",
    "--http-host=127.0.0.1",
    `--http-port=${port}`,
    "--bootstrap-admin-username=admin",
    "--bootstrap-admin-password=secret",
  ],
  { stdio: ["ignore", "pipe", "inherit"] },
);
process.on("exit", () => keycloak.kill());
await new Promise((resolve, reject) => {
  keycloak.on("exit", reject);
  keycloak.stdout.on("data", (text) => /Listening on/.test(String(text)) && resolve(null));
});

/** Without a user, the token is that of the client's service account. */
async function tokensOf(client_id: string, username = "", realm = "main") {
  const grant_type = username ? "password" : "client_credentials";
  const body = new URLSearchParams({
    client_id,
    client_secret: "secret",
    grant_type,
    username,
    password: "secret",
    scope: "openid",
  });
  const response = await fetch(`${HOME}/realms/${realm}/protocol/openid-connect/token`, {
    method: "POST",
    body,
  });
  assert(response.ok, await response.clone().text());
  return (await response.json()) as { access_token: string; id_token: string };
}

async function administer(method: string, path: string, body: object): Promise<void> {
  const authorization = `Bearer ${(await tokensOf("admin-cli", "admin", "master")).access_token}`;
  const headers = { authorization, "content-type": "application/json" };
  const response = await fetch(`${HOME}/admin/realms${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  assert(response.ok, await response.text());
}

const mapper = (name: string, config: object) => ({
  name,
  protocol: "openid-connect",
  protocolMapper: `oidc-${name}-mapper`,
  config: { "id.token.claim": "true", "access.token.claim": "true", ...config },
});
const client = (clientId: string, more: object = {}) => ({
  clientId,
  secret: "secret",
  redirectUris: ["*"],
  directAccessGrantsEnabled: true,
  attributes: {
    "pkce.code.challenge.method": "S256",
    "oauth2.device.authorization.grant.enabled": String(clientId === "datumctl"),
  },
  protocolMappers: [mapper("group-membership", { "claim.name": "groups", "full.path": "false" })],
  ...more,
});
const profile = (name: string) => ({
  username: name,
  firstName: name,
  lastName: "Test",
  email: `${name}@example.com`,
  emailVerified: true,
});
const person = (name: string, groups: string[]) => ({
  ...profile(name),
  id: name,
  groups,
  enabled: true,
  credentials: [{ type: "password", value: "secret" }],
  realmRoles: ["default-roles-main"],
  // This puts "datum" into the audience of all their access tokens.
  clientRoles: { datum: ["member"] },
});

await administer("POST", "", {
  realm: "main",
  enabled: true,
  oauth2DevicePollingInterval: 1,
  groups: [{ name: "team" }],
  roles: { client: { datum: [{ name: "member" }] } },
  clients: [
    client("datum"),
    client("datumctl", { publicClient: true }),
    client("wiki"),
    client("job", {
      serviceAccountsEnabled: true,
      protocolMappers: [mapper("audience", { "included.custom.audience": "jobs" })],
    }),
  ],
  users: [
    person("ann", ["team"]),
    person("bob", ["team"]),
    person("cy", []),
    { id: "job", username: "service-account-job", enabled: true, serviceAccountClientId: "job" },
  ],
});
// Discovery now lists a scope that Datum's clients may not ask for.
await administer("POST", "/main/client-scopes", { name: "groups", protocol: "openid-connect" });

const folder = mkdtempSync(`${tmpdir()}/keycloak-`);
writeFileSync(`${folder}/secret`, "secret");
writeFileSync(
  `${folder}/issuers`,
  `issuers:
- {name: company, url: "${HOME}/realms/main", client-id: datum, client-secret-file: ${folder}/secret,
   device-client-id: datumctl, name-claim: email, groups: {team: [app]}, subjects: {cy: [app]}}
- {name: jobs, url: "${HOME}/realms/main", audiences: [jobs], parties: [job], subjects: {job: [app]}}`,
);

const scene = scenesOn(
  { names: ["n1"], flags: [`--oidc-config-file=${folder}/issuers`] },
  async (cluster) => {
    await cluster.addUser("app", "/app/");
    await cluster.enableAuthentication();
  },
);
after(() => keycloak.kill());

async function identify(page: Page, name: string): Promise<void> {
  await page.locator("#username").fill(name);
  await page.locator("#password").fill("secret");
  await page.locator("#kc-login").click();
}

const bearing = (token: string) => `--auth-jwt-token=${token}`;

for (const name of ["bob", "cy"]) {
  scene(`${name} logs in to the console, and writes`, async ({ cluster, enter }) => {
    await cluster.put("/app/a", "1");
    const one = await enter();
    await one.visit("keys?key=/app/a");
    await one.press("Log in with company");
    await identify(one.page, name);
    await one.append(1, "2");
    await one.save("more");
    const { stdout } = await datumctl(cluster, "--user=root:secret", "history", "/app/a");
    assert(stdout.includes(`sso:company:${name}@example.com`));
    one.forgives(/favicon/);
  });
}

scene("datumctl logs in, renews and logs out with its own client", async ({ cluster, enter }) => {
  const login = datumctl(cluster, "login");
  let printed = "";
  login.child.stderr?.on("data", (text) => (printed += text));
  const bob = await enter();
  await bob.page.goto(await eventually(() => /Open (\S+)\n/.exec(printed)![1]));
  await identify(bob.page, "bob");
  await bob.press("Yes");
  await login;
  bob.forgives(/favicon/);
  assert.match((await datumctl(cluster, "whoami")).stdout, /bob@example.com.*team\nRoles: app/s);
  const logins = `${cluster.directory}/datumctl/logins`;
  const { refresh_token } = JSON.parse(
    readFileSync(`${logins}/${readdirSync(logins)[0]}`, "utf8"),
  ) as Record<string, string>;
  await cluster.call("/datum/v1/signon/token", { refresh_token });
  assert.equal((await datumctl(cluster, "logout")).stderr, "");
  await assert.rejects(cluster.call("/datum/v1/signon/token", { refresh_token }), /invalid_grant/);
});

scene("a service account writes, but no application with a person's token", async ({ cluster }) => {
  const put = (token: string) => datumctl(cluster, bearing(token), "put", "/app/b", "1");
  await put((await tokensOf("job")).access_token);
  await assert.rejects(put((await tokensOf("wiki", "ann")).access_token), /was given to "wiki"/);
});

scene("an author with a new address is still the author", async ({ cluster }) => {
  const as = async (name: string, ...words: string[]) =>
    (await datumctl(cluster, bearing((await tokensOf("datum", name)).id_token), ...words)).stdout;
  await as("ann", "put", "/app/c", "1", "--propose");
  await administer("PUT", "/main/users/ann", { ...profile("ann"), email: "new@example.com" });
  assert.match(await as("ann", "whoami"), /new@example.com/);
  await assert.rejects(as("ann", "proposal", "approve", "1"), /your own proposal/);
  assert.match(await as("bob", "proposal", "approve", "1"), /is written/);
});
