// SPDX-License-Identifier: Apache-2.0
//
// The archive in the view Health, and the console on both sides of a switch to a standby.

import assert from "node:assert/strict";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { type Person, scenesOn } from "./browser";
import { type Cluster, Member, eventually } from "./cluster";
import { addExample } from "./example";

const STANDBY = "This server is a standby, and is read-only";
const FENCED = "This cluster is fenced, and is read-only";

let standby: Member;
after(() => standby.kill());

function archiveOf({ directory }: Member): string {
  return `${directory}.archive`;
}

async function startStandby({ members: [primary], directory }: Cluster): Promise<void> {
  const [url, peerUrl] = [primary.url, primary.peerUrl].map((one) => one.replace(":23", ":24"));
  standby = new Member("b1", url, peerUrl, join(directory, "standby"));
  standby.flags = [
    `--standby-of=file://${archiveOf(primary)}`,
    `--name=${standby.name}`,
    `--data-dir=${standby.directory}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  standby.start();
  await standby.ready();
  // This succeeds when it has applied the last step of the set-up.
  await eventually(logInAtStandby);
}

async function askStandby(path: string, request: object, headers = {}): Promise<unknown> {
  const body = JSON.stringify(request);
  const response = await fetch(standby.url + path, { method: "POST", headers, body });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return response.json();
}

async function logInAtStandby(): Promise<string> {
  const answer = await askStandby("/v3/auth/authenticate", { name: "root", password: "secret" });
  return (answer as { token: string }).token;
}

const scene = scenesOn(
  { names: ["n1"], flags: (member) => [`--archive-url=file://${archiveOf(member)}`] },
  async (cluster) => {
    await addExample(cluster);
    await cluster.put("/site", "first", { message: "The first site" });
    await cluster.call("/v3/lease/grant", { ID: "2748", TTL: 7200 });
    await cluster.enableAuthentication();
    await startStandby(cluster);
  },
);

async function readsAllViews(person: Person, banner: string, name: string): Promise<void> {
  for (const [place, sign] of [
    ["keys?key=/platform/logging.yaml", "level"],
    ["keys?key=/platform/logging.yaml&tab=watchers", /watches this key/],
    ["history", "The first site"],
    ["history?tab=retention", "No retention rules"],
    ["transfer", "Preview the export"],
    ["users", "root"],
    ["users?tab=limits", "No limits"],
    ["cluster", /needs no leader|n1 is the leader/],
    ["health", "No alarms"],
  ] as const) {
    await person.visit(place);
    await person.sees(sign, person.page.getByRole("main"));
    await person.sees(banner);
    await person.checks(`${name}-${place.replace(/\W+/g, "-")}`);
    const editing = person.page.getByRole("button", {
      name: /New|save|Delete|Upload|Roll|Add|Remove|Give|Roles of|Files/,
    });
    assert.deepEqual(await editing.allTextContents(), [], place);
    const alarms = person.page.getByRole("alert").or(person.page.getByText(/No (quorum|leader)/));
    assert.deepEqual(await alarms.allTextContents(), [], place);
  }
}

scene("health shows the archive's window, and its failure", async ({ cluster, enter }) => {
  const root = await enter({ viewport: { width: 1280, height: 1100 } });
  await root.visit("health");
  await root.logIn("root");
  const card = root.find("region", "Archive");
  await root.sees(/Recoverable fromrevision \d/, card);
  await root.sees(`Archived up torevision ${await cluster.put("/other", "1")}`, card);
  await root.sees("No alarms");

  const folder = archiveOf(cluster.members[0]);
  renameSync(folder, `${folder}.away`);
  writeFileSync(folder, "");
  const revision = await cluster.put("/other", "2");
  await root.sees("The archive fails");
  await root.sees(/Last error.*Not a directory/, card);
  await root.sees(/Lag[1-9]/, card);
  await root.checks("archive-fails");
  rmSync(folder);
  renameSync(`${folder}.away`, folder);
  await root.sees(`Archived up torevision ${revision}`, card);
  await root.sees("No alarms");
});

scene("a standby shows its lag and each view, and follows changes", async ({ cluster, enter }) => {
  const root = await enter({}, standby);
  await root.visit("keys?key=/site");
  await root.logIn("root");
  await root.seesInEditor("first");
  await root.sees(/Lag: [\d.]+ second/);
  await cluster.put("/site", "second");
  await root.seesInEditor("second");
  await readsAllViews(root, STANDBY, "standby");
  await root.press("中文");
  await root.page.setViewportSize({ width: 390, height: 800 });
  await root.sees("此服务器是备用节点，只能读取");
  await root.checks("standby-chinese-phone");
});

scene("open pages follow a switch", async ({ cluster, enter }) => {
  const [atOld, atNew, late] = [await enter(), await enter({}, standby), await enter()];
  for (const person of [atOld, atNew]) {
    await person.visit("keys?key=/site");
    await person.logIn("root");
    await person.seesInEditor("second");
  }
  await late.visit("users?tab=roles");
  await late.logIn("root");
  await late.press("Add a role");
  await late.dialog.getByRole("textbox").fill("late");

  await cluster.call("/datum/v1/archive/handover");
  await late.page.keyboard.press("Enter");
  await late.expectsFailed(/role\/add/);
  await late.sees("This server takes no writes", late.dialog);
  await late.sees(FENCED);
  await late.sees(/this cluster is fenced/, late.dialog);
  await atOld.sees(FENCED);
  atOld.forgives(/watch/);
  await readsAllViews(atOld, FENCED, "fenced");

  await askStandby("/datum/v1/archive/promote", {}, { authorization: await logInAtStandby() });
  await standby.ready();
  await atNew.logIn("root");
  // The promotion has closed the connections, and ended the token.
  atNew.forgives(/./);
  await atNew.append(1, " site");
  await atNew.save();
  assert.equal(await atNew.page.getByText(STANDBY).count(), 0);
});
