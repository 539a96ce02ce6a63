// SPDX-License-Identifier: Apache-2.0
//
// Rollouts and waits, with three applications under `datumctl sync`. The last test turns
// authentication on.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { afterEach } from "node:test";
import { type Person, scenesOn } from "./browser";
import { type Cluster, base64, eventually, program } from "./cluster";

const MARKUP = "<img src=x>";

const scene = scenesOn({
  names: ["n1", "n2"],
  flags: ({ name }) => (name === "n2" ? ["--console=read"] : []),
});

const running: ChildProcess[] = [];
afterEach(() => running.splice(0).forEach((one) => one.kill("SIGKILL")));

/** They refuse the pool "many", and fall ill with a pool of 0. Each is in a zone of its own. */
async function startFleet(cluster: Cluster, name: string, ...flags: string[]) {
  const key = `/${name}/db.yaml`;
  await cluster.put(key, "pool: 5");
  const homes = ["a", "b", "c"].map((zone) => {
    const home = `${cluster.directory}/${name}-${zone}`;
    const words = [
      `--endpoints=${cluster.members[0].url}`,
      ...flags,
      "sync",
      home,
      `--prefix=/${name}/`,
      `--name=${name}@${zone}`,
      `--label=zone=${zone}`,
      '--check=! grep many "$DATUM_DIR/db.yaml"',
      `--health=! grep -q "pool: 0" ${home}/db.yaml || ! echo "no connection ${MARKUP}"`,
    ];
    running.push(spawn(program("DATUMCTL"), words, { stdio: ["ignore", "ignore", "inherit"] }));
    return home;
  });
  await eventually(async () => {
    const list = await cluster.call("/datum/v1/applications/list", { key: base64(key) });
    assert.equal(JSON.stringify(list).match(/"tries":true/g)?.length, homes.length);
  });
  const hasPools = (...pools: number[]) =>
    eventually(() =>
      assert.deepEqual(
        homes.map((home) => readFileSync(`${home}/db.yaml`, "utf8")),
        pools.map((pool) => `pool: ${pool}`),
      ),
    );
  return { key, hasPools };
}

async function edit(person: Person, text: string): Promise<void> {
  await person.editor.press("Control+a");
  await person.page.keyboard.insertText(text);
  await person.press("Review and save");
}

async function fillStages(person: Person, stages: string, unit: string): Promise<void> {
  await person.fill("Stages", stages);
  await person.fill("Bake time of each stage", "2");
  await person.find("combobox", "Unit").selectOption({ label: unit });
}

async function decide(person: Person, verb: string): Promise<void> {
  await person.press(verb);
  await person.confirm(verb);
}

function buttonsOf({ page }: Person): Promise<string[]> {
  return page.getByRole("main").getByRole("button").allTextContents();
}

function placeOf({ page }: Person): string {
  return page.url().split("#/")[1];
}

scene(
  "without users, a rollout is steered, aborted and edited again",
  async ({ cluster, enter }) => {
    const { key, hasPools } = await startFleet(cluster, "web");
    const ann = await enter({ colorScheme: "dark" });
    await ann.visit(`keys?key=${key}`);
    await edit(ann, "pool: 6");
    await ann.find("checkbox", "Roll out in stages").check();
    await fillStages(ann, "zone=<b>, zone=b, 100%", "hours");
    await ann.checks("start-dark");
    await ann.confirm("Start the rollout");
    await ann.sees("no application with the label zone=<b>");
    await ann.visit("review");
    await ann.row(/The rollout waits: no application with the label zone=<b>/).waitFor();
    await ann.find("link", "Proposal 1").click();
    await decide(ann, "Promote the stage");
    await ann.row(/web@b.*2Healthy/).waitFor();
    await ann.sees(/Canaries: 1 of 3baked for [1-9]/);
    await hasPools(5, 6, 5);
    await ann.checks("baking-dark");

    const guest = await enter({}, cluster.members[1]);
    await guest.visit("review");
    await guest.row(/db.yaml.*Stage 2 of 3/).waitFor();
    await guest.visit(`keys?key=${key}&tab=watchers`);
    await guest.sees("Tries proposal", guest.row("web@b"));
    await guest.checks("who-has-it");
    await guest.find("link", "Tries proposal 1").click();
    await guest.row("Healthy").waitFor();
    assert.deepEqual(await buttonsOf(guest), []);

    await ann.press("Pause");
    await guest.sees("it is paused");
    await ann.press("Resume");
    await ann.sees("Baking");
    running[1].kill("SIGTERM");
    await ann.row(/web@b.*Stopped/).waitFor();
    await ann.press("中文");
    await ann.page.setViewportSize({ width: 375, height: 1000 });
    await ann.sees("web@b has stopped");
    await ann.checks("stopped-phone-chinese");
    await ann.press("English");
    await ann.press("Resume");
    await ann.sees("no application with the label zone=b");
    await decide(ann, "Promote the stage");
    await hasPools(6, 5, 6);

    await ann.press("Abort");
    await ann.fill("Reason", MARKUP);
    await ann.confirm("Abort");
    await guest.sees(`has aborted the rollout. Nothing was written.${MARKUP}`);
    await hasPools(5, 5, 5);

    await cluster.put(key, "pool: 7");
    await ann.press("Edit again");
    await ann.press("Compare both edits");
    await ann.confirm("Go on with mine");
    await ann.press("Review and save");
    assert.equal(await ann.find("textbox", "Stages").inputValue(), "zone=<b>, zone=b, 100%");
  },
);

scene("a wait shows a refusal, and rolls back only if asked to", async ({ cluster, enter }) => {
  const { key } = await startFleet(cluster, "edge");
  const ann = await enter();
  await ann.visit(`keys?key=${key}`);
  await edit(ann, `pool: many ${MARKUP}`);
  await ann.checks("plain-save");
  await ann.find("checkbox", "Wait for the applications").check();
  await ann.find("checkbox", "Roll back on refusal").check();
  await ann.confirm("Save");
  await ann.sees(
    `pool: many ${MARKUP}`,
    ann.page.getByRole("alert").filter({ hasText: "refuse revision" }),
  );
  const stored = await cluster.get(key);
  assert.equal(stored?.value.toString(), "pool: 5");
  await ann.sees(`Rolled back as revision ${stored?.mod_revision}`);
  await ann.sees(`Applications that accept revision ${stored?.mod_revision}: 3`);
  await ann.checks("rolled-back");

  await ann.press("Back");
  await edit(ann, "pool: many");
  await ann.find("checkbox", "Wait for the applications").check();
  await ann.confirm("Save");
  await ann.sees("The change stays");
  assert.equal(await cluster.text(key), "pool: many");

  await ann.visit("review?revision=1");
  await ann.sees("knows no wait for this revision");
  await ann.expectsFailed(/404.*rollout\/outcome/);
});

scene(
  "the stages of a policy outlast its edit, and are obeyed or bypassed",
  async ({ cluster, enter }) => {
    await cluster.put("/jobs/a", "1");
    const rollout = { stages: ["2"], bake_ms: "1500", timeout_ms: "9000" };
    await cluster.call("/datum/v1/policy/set", { policy: { prefix: base64("/jobs/"), rollout } });
    const ann = await enter();
    await ann.visit("review?tab=policies");
    await ann.press("Edit", ann.row("2, with a bake time of 1.5 seconds"));
    await ann.confirm("Save");
    await ann.confirm("Close");
    const { policies } = await cluster.call<{ policies: { rollout: object }[] }>(
      "/datum/v1/policy/list",
    );
    assert.deepEqual(policies[0].rollout, rollout);

    await ann.visit("keys?key=/jobs/a");
    await edit(ann, "2");
    await ann.find("checkbox", "Bypass the stages").check();
    await ann.fill("Reason for the bypass", "No job runs");
    await ann.confirm("Save");
    assert.equal(await cluster.text("/jobs/a"), "2");

    await ann.press("Delete the key");
    await ann.fill("Stages", "50%");
    await ann.press("Start the rollout");
    await ann.sees("must begin with the stages 2,", ann.dialog.getByRole("alert"));
    await ann.fill("Stages", "2");
    await ann.confirm("Start the rollout");
    await decide(ann, "Promote the stage");
    await ann.find("link", "/jobs/a").click();
    await ann.row(/Deleted.*Canaries: 0 · Stages promoted early: 1/).waitFor();
  },
);

scene(
  "a change is proposed, approved, fails a stage, is mended and finishes",
  async ({ cluster, enter }) => {
    await cluster.enableAuthentication();
    await cluster.addUser("ann", "/shop/");
    const { key, hasPools } = await startFleet(cluster, "shop", "--user=ann:secret");
    const root = await enter();
    await root.visit("review?tab=policies");
    await root.logIn("root");
    await root.press("Add a policy");
    await root.fill("Prefix", "/shop/");
    await root.fill("Approvals", "1");
    await fillStages(root, "zone=a, 50%", "seconds");
    await root.checks("policy");
    await root.confirm("Save");
    await root.confirm("Close");

    const ann = await enter();
    await ann.visit(`keys?key=${key}`);
    await ann.logIn("ann");
    await edit(ann, "pool: 0");
    await ann.sees("must begin with the stages zone=a → 50%, with a bake time of 2 seconds");
    await ann.fill("Message", "Resize the pool");
    await ann.checks("propose");
    await ann.confirm("Propose");
    await ann.sees("Stage 1: zone=aNot begun");
    await root.visit(placeOf(ann));
    await decide(root, "Approve");
    await ann.sees("Stage 1: zone=aFailed");
    await ann.sees(new RegExp(`shop@a.*no connection ${MARKUP}`));
    await ann.sees("pool: 5", ann.find("textbox", "Before"));
    await ann.checks("failed");
    await hasPools(5, 5, 5);

    await ann.press("Edit again");
    await ann.seesInEditor("pool: 0");
    await edit(ann, "pool: 10");
    await ann.confirm("Propose");
    await ann.sees("Nothing is written yet");
    await root.visit(placeOf(ann));
    await root.sees("pool: 10");
    await root.press("Approve");
    await root.find("checkbox", "Wait for the applications").check();
    // The frozen canary holds the first stage while the test looks at it.
    running[0].kill("SIGSTOP");
    await root.confirm("Approve");
    await ann.row(/shop@a.*Not accepted yet/).waitFor();
    assert.deepEqual(await buttonsOf(ann), ["Abort", "Pause"]);
    running[0].kill("SIGCONT");
    await ann.sees(/Applications that accept revision \d+: 3/);
    await ann.sees("Stage 2: 50%Passed");
    await hasPools(10, 10, 10);
    await ann.checks("written");
    await ann.find("link", key).click();
    await ann.row(/Resize the pool.*Rolled out: zone=a → 50%.*2 seconds · Canaries: 2/).waitFor();
    await ann.checks("history");

    await root.visit("review?tab=rollouts");
    await root.press("中文");
    await root.row(/Resize the pool.*失败/).waitFor();
    await root.checks("list-chinese");
  },
);
