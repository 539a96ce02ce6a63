// SPDX-License-Identifier: Apache-2.0
//
// The tokens of pipelines and pods, against real members and a real provider. No browser runs.

import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { constants, generateKeyPairSync, sign } from "node:crypto";
import { on, once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { Cluster, type Member, PATIENCE_MS, base64, eventually, program } from "./cluster";
import { Provider } from "./provider";

const home = mkdtempSync(`${tmpdir()}/bearer-`);
const POD = "system:serviceaccount:shop:web";
const KUBERNETES = "https://kubernetes.invalid";
const KEY = { key: base64("/app/a") };
const inSeconds = (seconds: number) => Math.floor(Date.now() / 1000) + seconds;

const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
const pairs = {
  ...Object.fromEntries(
    ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"].map((alg) => [alg, rsa]),
  ),
  ES256: generateKeyPairSync("ec", { namedCurve: "P-256" }),
  ES384: generateKeyPairSync("ec", { namedCurve: "P-384" }),
  ES512: generateKeyPairSync("ec", { namedCurve: "P-521" }),
  EdDSA: generateKeyPairSync("ed25519"),
};

function podToken(alg: string, claims: object = {}): string {
  const signed = [
    { alg, kid: alg },
    { iss: KUBERNETES, aud: ["datum"], sub: POD, exp: inSeconds(3600), ...claims },
  ]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const signature = sign(alg === "EdDSA" ? null : `sha${alg.slice(2)}`, Buffer.from(signed), {
    key: pairs[alg].privateKey,
    dsaEncoding: "ieee-p1363",
    ...(alg.startsWith("PS") && {
      padding: constants.RSA_PKCS1_PSS_PADDING,
      saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
    }),
  });
  return `${signed}.${signature.toString("base64url")}`;
}

// Like Kubernetes' API server, it has its own CA, and shows its keys only for a token.
const request =
  "req -x509 -newkey rsa:2048 -nodes -subj /CN=sso:company:job -addext subjectAltName=IP:127.0.0.1 -keyout key -out certificate";
execFileSync("openssl", request.split(" "), { cwd: home, stdio: "ignore" });
writeFileSync(`${home}/own-token`, "own");
const apiServer = createServer(
  { key: readFileSync(`${home}/key`), cert: readFileSync(`${home}/certificate`) },
  ({ headers }, response) => {
    const keys = Object.entries(pairs).map(([kid, { publicKey }]) => ({
      ...publicKey.export({ format: "jwk" }),
      kid,
    }));
    response
      .writeHead(headers.authorization === "Bearer own" ? 200 : 401)
      .end(JSON.stringify({ keys }));
  },
);
await once(apiServer.listen(0, "127.0.0.1"), "listening");

const provider = await Provider.start({ users: {}, roles: { deployers: ["app"], ops: ["root"] } });
const flags = provider.flags({ "name-claim": "sub" }, [
  {
    name: "pods",
    url: KUBERNETES,
    audiences: ["datum"],
    "keys-url": `https://127.0.0.1:${(apiServer.address() as AddressInfo).port}/openid/v1/jwks`,
    "keys-interval": "2s",
    "ca-file": `${home}/certificate`,
    "bearer-token-file": `${home}/own-token`,
    subjects: { [POD]: ["app"] },
  },
  { name: "jobs", url: provider.url, audiences: ["jobs"], subjects: { nightly: ["app"] } },
]);
const jobToken = (claims: object = {}) =>
  provider.mint({ sub: "job", groups: ["deployers"], ...claims });

const withTls = (url: string) => url.replace("http", "https").replace(":23", ":24");
const cluster = await Cluster.start({
  flags: ({ name, url }) => [
    // The third member must apply the writes of outside users without knowing an issuer.
    ...(name === "n3" ? [] : flags),
    `--audit-log=${home}/${name}.audit`,
    `--listen-client-urls=${url},${withTls(url)}`,
    `--cert-file=${home}/certificate`,
    `--key-file=${home}/key`,
    `--trusted-ca-file=${home}/certificate`,
    "--client-cert-auth",
  ],
});
const [first, second, third] = cluster.members;
await cluster.addUser("app", "/app/");
await cluster.enableAuthentication();
after(async () => {
  await cluster.stop();
  apiServer.close();
});

function post(token: string, path: string, body: object, member = first): Promise<Response> {
  return fetch(member.url + path, {
    method: "POST",
    headers: { authorization: `Bearer ${token}` },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(PATIENCE_MS),
  });
}

async function outcome(...call: Parameters<typeof post>): Promise<string> {
  const response = await post(...call);
  const text = await response.text();
  return response.ok ? "ok" : `${response.status} ${text}`;
}

const put = (token: string, member?: Member) => outcome(token, "/v3/kv/put", KEY, member);
const watch = (token: string) => post(token, "/v3/watch", { create_request: KEY });
const datumctl = async (url: string, ...words: string[]) =>
  (
    await promisify(execFile)(program("DATUMCTL"), [
      `--endpoints=${url}`,
      "--command-timeout=60s",
      ...words,
    ])
  ).stdout;

void test("each algorithm works, and issuers share neither keys nor roles", async () => {
  for (const alg of Object.keys(pairs)) assert.equal(await put(podToken(alg)), "ok", alg);
  assert.match(await put(podToken("RS256", { iss: provider.url })), /^401 .*no key/);
  assert.match(await put(provider.mint({ sub: POD })), /^403 .*has no role/);
  assert.match(await put(jobToken({ aud: "other" })), /^401 .*audience/);
  assert.match(await put(jobToken({ iss: "https://other.invalid" })), /^401/);
});

void test("history, the audit log and a restored backup have the outside name", async () => {
  writeFileSync(`${home}/token`, `${jobToken({ groups: ["ops"] })}\r\n`);
  const asJob = `--token-file=${home}/token`;
  await datumctl(first.url, asJob, "put", "/b", "1");
  assert.match(await datumctl(third.url, "--user=root:secret", "history", "/b"), /sso:company:job/);
  await eventually(() =>
    assert.match(readFileSync(`${home}/n1.audit`, "utf8"), /"user":"sso:company:job"/),
  );
  await datumctl(first.url, asJob, "snapshot", "save", `${home}/backup`);
  const restored = await Cluster.start({
    names: ["restored"],
    flags,
    prepare: (identity) =>
      execFileSync(program("DATUMCTL"), [
        "snapshot",
        "restore",
        `${home}/backup`,
        "--accept-auth-off",
        ...identity,
      ]),
  });
  try {
    await restored.call("/v3/auth/enable");
    assert.match(
      await datumctl(restored.members[0].url, asJob, "history", "/b"),
      /sso:company:job/,
    );
  } finally {
    await restored.stop();
  }
});

void test("outside and local names stay apart", async () => {
  const change = { name: "root", password: "other" };
  assert.match(await outcome(jobToken({ sub: "root" }), "/v3/auth/user/changepw", change), /^403/);
  const user = { name: "sso:company:twin", password: "secret" };
  await assert.rejects(cluster.call("/v3/auth/user/add", user), /reserved for single sign-on/);
  await cluster.call("/v3/auth/user/add", user, third);
  await cluster.get("/app/a");
  assert.match(await put(jobToken({ sub: "twin" })), /^403 .*a local user has the name/);
  const certificate = [
    `--cert=${home}/certificate`,
    `--key=${home}/key`,
    "--insecure-skip-tls-verify",
  ];
  await assert.rejects(
    datumctl(withTls(first.url), ...certificate, "get", "/app/a"),
    /user name is empty/,
  );
});

void test("a watch ends with its token, and with its key", async () => {
  const brief = jobToken({ exp: inSeconds(5) });
  const lasting = podToken("ES256");
  const watches = await Promise.all([brief, lasting].map(watch));
  delete pairs.ES256;
  assert.match(await watches[0].text(), /"created":true}.*has expired/s);
  assert.match(await watches[1].text(), /"created":true}.*has no key/s);
  for (const token of [brief, lasting]) assert.match(await put(token), /^401/);
});

void test("whoami names the entry of a shared issuer, or the cause of a refusal", async () => {
  const whoami = (claims: object) =>
    datumctl(first.url, `--auth-jwt-token=${jobToken(claims)}`, "whoami");
  assert.equal(
    await whoami({ aud: "jobs", sub: "nightly" }),
    "Name: sso:jobs:nightly\nSubject: nightly\nGroups: deployers\nRoles: app\n",
  );
  await assert.rejects(whoami({ azp: "wiki" }), /was given to "wiki"/);
  await assert.rejects(whoami({ iss: "https://other.invalid" }), /no issuer with the url/);
});

void test("a lock needs a valid token at its turn, and keeps the place", async () => {
  const name = base64("/app/lock");
  for (const ID of [1, 2]) await cluster.call("/v3/lease/grant", { ID, TTL: 600 });
  await cluster.call("/v3/lock/lock", { name, lease: 1 });
  const brief = jobToken({ exp: inSeconds(5) });
  const waiting = outcome(brief, "/v3/lock/lock", { name, lease: 2 });
  await eventually(async () => assert.match(await put(brief), /has expired/));
  await cluster.call("/v3/lease/revoke", { ID: 1 });
  assert.match(await waiting, /^401 .*has expired/);
  assert(await cluster.get("/app/lock/2"));
  assert.equal(await outcome(jobToken(), "/v3/lock/lock", { name, lease: 2 }), "ok");
});

void test("a WebSocket takes a token, and ends with it", { timeout: PATIENCE_MS }, async () => {
  const url = `${first.url.replace("http", "ws")}/v3/watch`;
  const socket = new WebSocket(url, ["Bearer", podToken("ES384")]);
  await once(socket, "open");
  socket.send(JSON.stringify({ create_request: KEY }));
  let received = "";
  for await (const [message] of on(socket, "message")) {
    delete pairs.ES384;
    received += (message as MessageEvent<string>).data;
    if (received.includes("has no key")) break;
  }
  socket.close();
  assert.match(received, /"created":true}.*has no key/s);
});

void test("a new key works at once, and unknown keys cause few fetches", async () => {
  const old = jobToken();
  provider.rotate({ keepsOld: true });
  assert.deepEqual([await put(jobToken()), await put(old)], ["ok", "ok"]);
  provider.rotate({ keepsOld: false });
  assert.equal(await put(jobToken()), "ok");
  assert.match(await put(old), /^401 .*no key/);

  const tokens = Array.from({ length: 50 }, (_, kid) => provider.mint({}, `unknown${kid}`));
  const [began, before] = [Date.now(), provider.requests.length];
  for (const answer of await Promise.all(tokens.map((token) => put(token))))
    assert.match(answer, /^401/);
  const fetches = provider.requests.slice(before).filter((path) => path === "/jwks").length;
  assert(fetches <= 1 + (Date.now() - began) / 2000, `${fetches} fetches`);
});

void test("members start and serve while the provider is down", async () => {
  const known = jobToken();
  assert.equal(await put(known, second), "ok");
  await second.kill();
  provider.rotate({ keepsOld: true });
  assert.equal(await put(jobToken()), "ok");
  provider.isDown = true;
  second.start();
  for (const member of [second, first]) await member.ready();
  await cluster.call("/v3/auth/authenticate", { name: "root", password: "secret" }, second);
  assert.equal(await put(podToken("RS256"), second), "ok");
  assert.equal(await put(known, second), "ok");
  assert.match(await put(jobToken(), second), /^503 .*provider company is not available/);
  const metrics = await (await fetch(`${second.url}/metrics`)).text();
  assert.match(metrics, /datum_oidc_issuer_up{issuer="company"} 0\n(.*\n)?.*{issuer="pods"} 1/);
  // A failed fetch keeps the known keys.
  assert.match(await put(provider.mint({}, "unknown")), /^503/);
  assert.equal(await put(jobToken({ sub: "new" })), "ok");
  // A write moves on to the member that has them.
  const line = [`--endpoints=${second.url},${first.url}`, `--auth-jwt-token=${jobToken()}`];
  await promisify(execFile)(program("DATUMCTL"), [...line, "put", "/app/a", "1"]);
  provider.isDown = false;
  await eventually(async () => assert.equal(await put(jobToken(), second), "ok"));
});

void test("no log has a token", async () => {
  await assert.rejects(
    cluster.call("/datum/v1/signon/token", { refresh_token: jobToken() }),
    /invalid_grant/,
  );
  const audit = () => readFileSync(`${home}/n1.audit`, "utf8");
  await eventually(() => assert.match(audit(), /SignOn\/Token/));
  assert.doesNotMatch(audit() + first.log(), /eyJ|a secret/);
});
