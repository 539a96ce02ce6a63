// SPDX-License-Identifier: Apache-2.0
//
// People log in at a real OpenID provider: in the console, and with datumctl.

import assert from "node:assert/strict";
import { readFileSync, readdirSync, statSync } from "node:fs";
import { type Person, scenesOn } from "./browser";
import { eventually } from "./cluster";
import { datumctl } from "./datumctl";
import { Provider } from "./provider";

const ANN = "sso:company:ann@example.com";
const users: Record<string, string[]> = { ann: ["developers"], guest: ["visitors"] };
const provider = await Provider.start({ users, roles: { developers: ["app"] } });

const scene = scenesOn({ flags: provider.flags() }, async (cluster) => {
  await cluster.addUser("app", "/app/");
  await cluster.enableAuthentication();
  await cluster.put("/app/a", "1");
});

const kept = ({ page }: Person, name: string) =>
  page.evaluate((item) => sessionStorage.getItem(item), `datum.${name}`);
const renewals = () => provider.requests.filter((path) => path === "/token").length;

scene("a person logs in, writes under their own name, and logs out", async ({ cluster, enter }) => {
  const ann = await enter();
  await ann.visit("keys?key=/app/a");
  await ann.sees("Log in with company");
  await ann.checks("sign-on");
  await provider.logIn(ann.page, "ann");
  assert.equal(ann.page.url(), `${ann.member.url}/console/#/keys?key=/app/a`);
  await ann.append(1, "2");
  await ann.save("more");
  await ann.checks("signed-on");
  assert.equal(await ann.find("button", "Change your password").count(), 0);
  assert((await datumctl(cluster, "--user=root:secret", "history", "/app/a")).stdout.includes(ANN));

  const refresh_token = await kept(ann, "refresh-token");
  await Promise.all([ann.page.waitForResponse("**/signon/revoke"), ann.press("Log out")]);
  assert.equal(await kept(ann, "token"), null);
  await assert.rejects(cluster.call("/datum/v1/signon/token", { refresh_token }), /invalid_grant/);
});

scene("a refused log-in says why", async ({ enter }) => {
  const guest = await enter();
  await guest.visit();
  await guest.press("Log in with company");
  await provider.identify(guest.page, "nobody");
  await guest.sees("access_denied");
  await guest.press("Log in with company");
  await provider.identify(guest.page, "guest");
  await guest.sees(/has no role.*\[visitors\]/);
  await guest.checks("sign-on-without-role");
  await guest.expectsFailed(/signon\/token/);
});

for (const [field, cause] of [
  ["state", "not begun in this tab"],
  ["nonce", "nonce of another login"],
  ["verifier", "invalid_grant"],
]) {
  scene(`a log-in with another ${field} fails`, async ({ enter }) => {
    const ann = await enter();
    await ann.page.addInitScript((name) => {
      const attempt = location.search && sessionStorage.getItem("datum.sign-on");
      if (attempt) sessionStorage.setItem("datum.sign-on", attempt.replace(`"${name}":"`, "$&x"));
    }, field);
    await ann.visit();
    await ann.press("Log in with company");
    await provider.identify(ann.page, "ann");
    await ann.sees(cause);
    assert.equal(await kept(ann, "token"), null);
    ann.forgives(/signon\/token/);
  });
}

scene("an edit survives renewals, a killed member and a new log-in", async ({ cluster, enter }) => {
  provider.tokenSeconds = 6;
  await cluster.put("/app/a", "old");
  const ann = await enter();
  await ann.visit("keys?key=/app/a");
  await provider.logIn(ann.page, "ann");
  await ann.append(1, "er");
  const renewed = async () => {
    const token = await kept(ann, "token");
    await eventually(async () => assert.notEqual(await kept(ann, "token"), token));
  };
  // A kill during a renewal would lose the only valid refresh token.
  await renewed();
  await ann.member.kill();
  ann.member.start();
  await ann.member.ready();
  await renewed();
  await ann.seesInEditor("older");

  delete users.ann;
  await ann.sees("Your unsaved edits are still here.");
  users.ann = ["developers"];
  provider.tokenSeconds = 3600;
  await ann.page.context().clearCookies();
  const [tab] = await Promise.all([
    ann.page.context().waitForEvent("page"),
    ann.press("Log in with company"),
  ]);
  await Promise.all([tab.waitForEvent("close"), provider.identify(tab, "ann")]);
  await ann.save("kept");
  assert.equal(await cluster.text("/app/a"), "older");
  ann.forgives(/./);
});

scene("datumctl logs in, renews its token, and logs out", async ({ cluster, enter }) => {
  provider.tokenSeconds = 6;
  const login = datumctl(cluster, "login");
  let printed = "";
  login.child.stderr?.on("data", (text) => (printed += text));
  const ann = await enter();
  await ann.page.goto(await eventually(() => /Open (\S+)\n/.exec(printed)![1]));
  await ann.press("Confirm");
  await provider.identify(ann.page, "ann");
  assert.equal((await login).stdout, `Logged in as ${ANN}\nRoles: app\n`);
  ann.forgives(/favicon/);
  provider.tokenSeconds = 3600;
  const folder = `${cluster.directory}/datumctl/logins`;
  const file = `${folder}/${readdirSync(folder)[0]}`;
  assert.equal(statSync(file).mode & 0o777, 0o600);

  // Both watches end with the token, and share one renewal.
  const before = renewals();
  const from = await cluster.put("/app/w", "before");
  const watches = [1, 2].map(() => datumctl(cluster, "watch", "/app/w", `--rev=${from}`));
  const seen = watches.map(() => "");
  watches.forEach(({ child }, at) => child.stdout?.on("data", (text) => (seen[at] += text)));
  try {
    await eventually(() => assert(renewals() > before));
    await datumctl(cluster, "put", "/app/w", "after");
    await eventually(() =>
      seen.forEach((text) => assert.equal(text, "PUT\n/app/w\nbefore\nPUT\n/app/w\nafter\n")),
    );
  } finally {
    watches.forEach(({ child }) => child.kill());
    await Promise.allSettled(watches);
  }
  assert.equal(renewals(), before + 1);

  await assert.rejects(datumctl(cluster, "put", "/other", "1"), /permission denied/);
  await datumctl(cluster, "--user=root:secret", "put", "/other", "1");
  const more = `--endpoints=${cluster.members.map(({ url }) => url).join(",")}`;
  await assert.rejects(datumctl(cluster, more, "get", "/app/a"), /user name is empty/);

  const { refresh_token } = JSON.parse(readFileSync(file, "utf8")) as Record<string, string>;
  assert.deepEqual(await datumctl(cluster, "logout"), { stdout: "Logged out\n", stderr: "" });
  await assert.rejects(datumctl(cluster, "get", "/app/a"), /user name is empty/);
  await assert.rejects(cluster.call("/datum/v1/signon/token", { refresh_token }), /invalid_grant/);
});

scene(
  "a local user changes their password while the provider is down",
  async ({ cluster, enter }) => {
    provider.isDown = true;
    const local = await enter();
    await local.visit("cluster");
    await local.logIn("app");
    await local.press("Change your password");
    for (const field of await local.dialog.locator("input").all()) await field.fill("another");
    await local.press("Save", local.dialog);
    await local.sees("The user name or the password is wrong");
    await local.checks("own-password");
    await local.fill("Current password", "secret");
    await local.confirm("Save");
    await local.sees("Your password is changed");
    await local.find("button", "Log out").waitFor();
    await cluster.call("/v3/auth/authenticate", { name: "app", password: "another" });
    local.forgives(/40[01]/);
  },
);
