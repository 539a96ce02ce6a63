// SPDX-License-Identifier: Apache-2.0
//
// Policies and proposals, with local users. The first test sets the policy of the others.

import assert from "node:assert/strict";
import { type BrowserContextOptions } from "playwright-core";
import { type Person, type Stage, scenesOn } from "./browser";
import { type Cluster, base64 } from "./cluster";

const DATABASE = "/shop/prod/db.yaml";
const SCHEMA = "properties:\n  pool: {type: integer, maximum: 100}";
const MARKUP = "<img src=x onerror=alert(1)>";

const scene = scenesOn(
  { names: ["n1"], flags: ({ url }) => [`--nacos-listen-urls=${url.replace(":23", ":88")}`] },
  async (cluster) => {
    await cluster.put(DATABASE, "host: db\npool: 5");
    await cluster.put("/shop/prod/old.json", '{"pool": "many"}');
    await cluster.enableAuthentication();
    for (const name of ["ann", "bob"]) await cluster.addUser(name, "/shop/");
    await cluster.addUser("reader", "/shop/", "READ");
    await cluster.addUser("stranger", "/other/");
  },
);

async function arrive(
  { enter }: Stage,
  name: string,
  place: string,
  options?: BrowserContextOptions,
): Promise<Person> {
  const person = await enter(options);
  await person.visit(place);
  await person.logIn(name);
  return person;
}

/** Returns the place of the new proposal. */
async function propose(person: Person): Promise<string> {
  await person.confirm("Propose");
  await person.sees("Nothing is written yet");
  return person.page.url().split("#/")[1];
}

async function approve(person: Person): Promise<void> {
  await person.press("Approve");
  await person.confirm("Approve");
}

async function setPolicy(cluster: Cluster, prefix: string, approvals: number): Promise<void> {
  await cluster.call("/datum/v1/policy/set", {
    policy: { prefix: base64(prefix), schema: SCHEMA, approvals },
  });
}

scene("an administrator sets a policy, and sees the keys that break it", async (stage) => {
  const root = await arrive(stage, "root", "review?tab=policies");
  await root.press("Add a policy");
  await root.fill("Prefix", "/shop/prod/");
  await root.fill("Approvals", "1");
  await root.editor.press("Control+a");
  await root.page.keyboard.insertText("maximum: many");
  await root.press("Save");
  await root.sees("/maximum: must be a number");
  await root.expectsFailed(/400.*policy\/set/);
  await root.editor.press("Control+a");
  await root.page.keyboard.insertText(`maximun: 1\n${SCHEMA}`);
  await root.checks("policy");
  await root.confirm("Save");
  await root.sees("Keys that break it: 1 of 2");
  await root.sees("Line 1: /pool must be an integer");
  await root.sees("did you mean maximum?");
  await root.checks("policy-scan");
  await root.confirm("Close");
  await root.row("/shop/prod/*Syntax · Schema1").waitFor();
  await root.checks("policies");

  await root.press("Add a policy");
  await root.fill("Prefix", "/shop/prod/");
  await root.press("Save");
  await root.sees("have a policy already");
});

scene(
  "an edit is stopped, mended, proposed and approved, though answers get lost",
  async (stage) => {
    const loseOneAnswer = ({ page }: Person, verb: string) =>
      page.route(`**/proposal/${verb}`, (route) => route.fetch().then(() => route.abort()), {
        times: 1,
      });
    const ann = await arrive(stage, "ann", `keys?key=${DATABASE}`);
    await ann.append(2, "00");
    await ann.press("Review and save");
    await ann.sees("Line 2: /pool must be at most 100", ann.dialog);
    assert(await ann.find("button", "Propose").isDisabled());
    await ann.checks("refused");
    await ann.confirm("Cancel");
    await ann.sees("must be at most 100");
    await ann.checks("refused-in-editor");
    await ann.append(2, "");
    await ann.page.keyboard.press("Backspace");
    await ann.page.getByText("must be at most 100").waitFor({ state: "detached" });
    await ann.press("Review and save");
    await ann.sees("This change needs a review");
    assert.equal(await ann.find("checkbox", "Bypass the review").count(), 0);
    await ann.fill("Message", MARKUP);
    await loseOneAnswer(ann, "propose");
    const place = await propose(ann);
    await ann.expectsFailed(/proposal\/propose/);
    assert.equal(await ann.find("button", "Approve").count(), 0);
    assert.equal(await stage.cluster.text(DATABASE), "host: db\npool: 5");

    const stranger = await arrive(stage, "stranger", "review?tab=all");
    await stranger.sees("No proposals");
    const reader = await arrive(stage, "reader", place);
    await reader.sees("pool: 50");
    assert.equal(await reader.page.getByRole("main").getByRole("button").count(), 0);

    const bob = await arrive(stage, "bob", "review");
    await bob.sees(MARKUP);
    assert.equal(await bob.row(MARKUP).count(), 1);
    await bob.row(MARKUP).getByRole("link").click();
    await bob.sees("pool: 50", bob.find("textbox", "Proposed"));
    await bob.checks("proposal");
    await loseOneAnswer(bob, "approve");
    await approve(bob);
    await bob.expectsFailed(/proposal\/approve/);
    const stored = await stage.cluster.get(DATABASE);
    assert.equal(stored?.value.toString(), "host: db\npool: 50");
    await ann.sees(`Written as revision ${stored?.mod_revision}`);
    await ann.checks("written");
    await ann.find("link", DATABASE).click();
    await ann.row("annapproved by bob").waitFor();
  },
);

scene("a deletion is rejected, and a bypass outdates a rollback", async (stage) => {
  const ann = await arrive(stage, "ann", `keys?key=${DATABASE}`);
  await ann.press("Delete the key");
  const root = await arrive(stage, "root", await propose(ann));
  await root.press("Reject");
  await root.fill("Reason", "Still in use");
  await root.confirm("Reject");
  await ann.sees("root has rejected it");
  await ann.sees("Still in use");

  await ann.visit(`keys?key=${DATABASE}&tab=history`);
  await ann.press("Roll back to this revision", ann.row("Created"));
  const rollback = await propose(ann);
  await root.visit(`keys?key=${DATABASE}`);
  await root.append(1, "2");
  await root.press("Review and save");
  await root.find("checkbox", "Bypass the review").check();
  await root.fill("Reason for the bypass", "The database is down");
  await root.checks("bypass");
  await root.confirm("Save");
  await root.visit("history?prefix=/shop/");
  await root.row("Review bypassedThe database is down").waitFor();
  await root.checks("history");
  await root.visit(rollback);
  await root.sees("or a right has changed since");
  assert.equal(await root.find("button", "Approve").count(), 0);
  await root.checks("outdated");

  await ann.press("Withdraw");
  await ann.confirm("Withdraw");
  await ann.visit("review?tab=mine");
  for (const outcome of ["Written", "Rejected", "Withdrawn"]) await ann.row(outcome).waitFor();
  await ann.checks("mine");
  assert.equal(await stage.cluster.text(DATABASE), "host: db2\npool: 50");
});

scene("staging is promoted to production with two approvals", async (stage) => {
  const { cluster } = stage;
  await setPolicy(cluster, "/shop/prod/", 2);
  await cluster.put("/shop/staging/db.yaml", "pool: 7");
  await cluster.put("/shop/staging/new.properties", "pool=700");
  await cluster.call("/v3/lease/grant", { ID: "7", TTL: 3600 });
  await cluster.put("/shop/staging/lock", "held", { lease: "7" });
  const ann = await arrive(stage, "ann", "folders?prefix=/shop/staging/&other=/shop/prod/");
  await ann.press("Promote");
  await ann.sees("/shop/prod/new.propertiesLine 1: /pool must be at most 100");
  await cluster.put("/shop/staging/new.properties", "pool=70");
  await ann.find("checkbox", "Also delete the keys that only /shop/prod/ has").check();
  await ann.sees("Approvals needed: 2");
  await ann.checks("promote");
  const place = await propose(ann);
  await approve(await arrive(stage, "bob", place));
  await ann.sees("Approvals: 1 of 2");
  assert.equal(await cluster.get("/shop/prod/new.properties"), undefined);

  const root = await arrive(stage, "root", "review", { viewport: { width: 375, height: 700 } });
  await root.sees("3 keys");
  await root.checks("phone");
  await root.visit(place);
  await root.press("中文");
  await root.sees("由 bob 批准");
  await root.checks("phone-chinese");
  await root.press("批准");
  await root.confirm("批准");
  const names = ["db.yaml", "new.properties", "old.json", "lock"];
  assert.deepEqual(await Promise.all(names.map((name) => cluster.text(`/shop/prod/${name}`))), [
    "pool: 7",
    "pool=70",
    undefined,
    undefined,
  ]);
});

scene("a beta is checked and proposed, until its policy is removed", async (stage) => {
  const { cluster } = stage;
  const key = "/nacos/config/test/shop/db.yaml";
  await cluster.put(key, "pool: 5");
  await setPolicy(cluster, "/nacos/config/", 1);
  const root = await arrive(stage, "root", "nacos?prefix=/nacos/config/test/");
  await root.press("Start a beta");
  await root.fill("Addresses of the clients that get it", "10.0.0.7");
  await root.append(1, "00");
  await root.sees("/pool must be at most 100");
  await root.page.keyboard.press("Backspace");
  await propose(root);
  await root.sees("pool: 50");
  await root.checks("beta");
  assert.equal(await cluster.get(`${key}+beta`), undefined);

  await root.visit("review?tab=policies");
  await root.press("Remove the policy for /nacos/config/*");
  await root.confirm("Remove");
  await cluster.put(key, "pool: 500");
});
