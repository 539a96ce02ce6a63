// SPDX-License-Identifier: Apache-2.0
//
// The view Users, log-in and rights. Each test builds on the users of those before it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type Person, scenesOn } from "./browser";
import { base64, eventually } from "./cluster";
import { addExample } from "./example";

const MARKUP = "<img src=x onerror=alert(1)>";
// The name of a member cannot have "=".
const MARKED_MEMBER = "<b>bold<b>";

const scene = scenesOn(
  {
    names: ["n1", "n2", MARKED_MEMBER],
    flags: ({ directory }) => [`--audit-log=${directory}.audit`],
  },
  addExample,
);

async function fillPassword(person: Person): Promise<void> {
  for (const label of ["Password", "Repeat it"]) await person.fill(label, "secret");
}

scene(
  "an administrator turns authentication on, and adds a role, a user and a limit",
  async ({ cluster, enter }) => {
    const root = await enter();
    await root.visit();
    await root.page.getByRole("link", { name: "The cluster is open" }).click();
    await root.sees("No users");
    await root.checks("open-cluster");
    await root.press("Turn authentication on");
    await fillPassword(root);
    await root.confirm("Turn authentication on");
    await root.find("button", "Log out").waitFor();
    await assert.rejects(cluster.get("a"), /user name is empty/);
    await cluster.actAs("root");

    await root.find("tab", "Roles").click();
    await root.press("Add a role");
    await root.fill("Name", "shop");
    await root.confirm("Save");
    await root.press("Give shop a permission");
    await root.fill("Key or prefix", "/shop/prod/");
    await root.page.getByLabel("Right").selectOption("Read and write");
    await root.confirm("Save");
    await root.row("Read and write/shop/prod/*").waitFor();
    await root.checks("roles");

    await root.find("tab", "Users").click();
    for (const name of ["ann", "former"]) {
      await root.press("Add a user");
      await root.fill("User name", name);
      await fillPassword(root);
      await root.confirm("Save");
    }
    await root.press("Roles of ann");
    await root.find("checkbox", "shop").check();
    await root.confirm("Save");
    await root.row("annshop").waitFor();
    await root.press("Remove the user former");
    await root.confirm("Remove");
    await root.row("former").waitFor({ state: "detached" });
    await root.checks("users");

    await root.find("tab", "Limits").click();
    await root.press("Add a limit");
    await root.fill("Name", "shop");
    await root.fill("Prefix", "/shop/prod/");
    await root.fill("Most keys", "5");
    await root.fill("Most bytes", "2");
    await root.confirm("Save");
    await root.row(/4 \/ 5.*\/ 2 MiB/).waitFor();
    await root.checks("limits");
  },
);

scene("a user with one prefix works there, and sees nothing else", async ({ cluster, enter }) => {
  const ann = await enter();
  const answers: Promise<string>[] = [];
  const urls: string[] = [];
  ann.page.on("response", (response) => {
    urls.push(response.url());
    if (response.url().includes("/datum/v1/")) answers.push(response.text().catch(() => ""));
  });
  await ann.visit();
  await ann.logIn("ann", "wrong");
  await ann.sees("The user name or the password is wrong");
  await ann.expectsFailed(/400.*authenticate/);
  await ann.checks("log-in");
  await ann.logIn("ann");

  await ann.choose("search.yaml");
  const tree = [
    "/",
    "shop/",
    "prod/",
    "catalog.properties",
    "checkout.yaml",
    "flags.json",
    "search.yaml",
  ];
  assert.deepEqual(await ann.page.getByRole("treeitem").allTextContents(), tree);
  assert.deepEqual(await ann.page.getByRole("navigation").getByRole("link").allTextContents(), [
    "Configuration",
    "History",
    "Review",
    "Folders",
    "Import & export",
    "Cluster",
  ]);
  await ann.append(1, "0");
  await ann.save("More replicas");
  await cluster.put("/shop/prod/search.yaml", "replicas: 4");
  await ann.seesInEditor("replicas: 4");
  await ann.fill("Search names and values", "example.com");
  await ann.sees("db1.example.com");
  assert.equal(await ann.page.locator(".hits li").count(), 2);

  await ann.find("link", "History").click();
  await ann.row(/search.yaml.*annMore replicas/).waitFor();
  await ann.find("link", "Import & export").click();
  await ann.press("Preview the export");
  await ann.sees("Keys: 4,");
  await ann.confirm("Close");
  for (const [place, refusal] of [
    ["keys?key=/platform/logging.yaml", "You may not read this key"],
    ["history?prefix=/shop/", "You may not read all keys with this prefix"],
    ["health", "Only administrators can see this page"],
    ["users", "Only administrators can see this page"],
  ]) {
    await ann.visit(place);
    await ann.sees(refusal);
  }
  // The page does not merely hide other keys: it never gets them.
  const keys = (await Promise.all(answers)).flatMap((answer) =>
    [...answer.matchAll(/"key":"(.*?)"/g)].map(([, key]) => atob(key)),
  );
  assert.deepEqual(
    [...new Set(keys.filter((key) => !key.startsWith("/shop/prod/")))],
    ["/", "/shop/"],
  );

  const token = await ann.page.evaluate(() => sessionStorage.getItem("datum.token"));
  assert(token && ![ann.page.url(), ...urls].some((url) => url.includes(token)));
  assert.deepEqual(await ann.page.context().cookies(), []);
  await eventually(() => {
    const audit = readFileSync(`${ann.member.directory}.audit`, "utf8");
    for (const method of ["Folder", "Read", "Search", "Apply", "History", "Watch"])
      assert.match(audit, new RegExp(`"user":"ann".*/${method}"`));
  });
  await ann.press("Log out");
  await ann.find("button", "Log in").waitFor();
  assert.equal(await ann.page.evaluate(() => sessionStorage.length), 0);
});

scene("a refused save and an ended session keep the edit", async ({ cluster, enter }) => {
  await cluster.put("/shop/prod/fifth", "");
  const ann = await enter();
  await ann.visit("keys?key=/shop/prod/sixth");
  await ann.logIn("ann");
  await ann.press("Create it");
  await ann.append(1, "my work");
  await ann.press("Review and save");
  await ann.press("Save");
  await ann.sees(/limit.*shop/, ann.dialog);
  await ann.expectsFailed(/apply/);
  await ann.confirm("Cancel");

  await cluster.call("/datum/v1/limits/remove", { name: "shop" });
  await cluster.call("/v3/auth/user/changepw", { name: "ann", password: "newer" });
  await ann.sees("Your unsaved edits are still here.");
  await ann.logIn("ann", "newer");
  await ann.save();
  assert.equal(await cluster.text("/shop/prod/sixth"), "my work");
  ann.forgives(/401/);
});

scene("a reader cannot edit", async ({ cluster, enter }) => {
  await cluster.addUser("reader", "/platform/", "READ");
  const reader = await enter();
  await reader.visit("keys?key=/platform/logging.yaml");
  await reader.logIn("reader");
  await reader.append(1, "x");
  await reader.seesInEditor("level: info\n");
  assert.equal(
    await reader.page.getByRole("button", { name: /New key|save|Delete|Upload/ }).count(),
    0,
  );
});

scene("markup stays text", async ({ cluster, enter }) => {
  await cluster.addUser(MARKUP, "/marked/");
  await cluster.actAs(MARKUP);
  const key = `/marked/${MARKUP}`;
  await cluster.put(key, MARKUP, { message: MARKUP });
  const endWatch = await cluster.watch(cluster.members[2], { key: base64(key) }, MARKUP);
  await cluster.actAs("root");
  const root = await enter();
  const staysText = async (where: string, text: string, times: number) => {
    await eventually(async () =>
      assert.equal((await root.page.locator(where).innerText()).split(text).length - 1, times),
    );
    assert.equal(await root.page.locator("img[src=x], b").count(), 0);
  };
  await root.visit();
  await root.logIn("root");
  await root.choose("marked/", MARKUP);
  // The tree, the title, the writer and the value.
  await staysText("main", MARKUP, 4);
  await root.fill("Search names and values", "onerror");
  await staysText(".hits", MARKUP, 2);
  await root.find("tab", "Who has it").click();
  await staysText("table", MARKUP, 3);
  await staysText("table", MARKED_MEMBER, 1);
  await root.visit("history?prefix=/marked/");
  await staysText("table", MARKUP, 3);
  await root.press("Show this change");
  await staysText("[role=dialog]", MARKUP, 4);
  await root.confirm("Close");
  await root.find("link", "Users").click();
  await staysText("table", MARKUP, 2);
  await root.find("link", "Cluster").click();
  await staysText(".lanes", MARKED_MEMBER, 1);
  endWatch();
});

scene(
  "a page of another origin can neither call the API nor frame the console",
  async ({ cluster, enter }) => {
    const stranger = await enter();
    await stranger.page.goto(`${cluster.members[1].url}/version`);
    const { url } = cluster.members[0];
    const call = (path: string) =>
      stranger.page.evaluate(
        (target) =>
          fetch(target, { method: "POST" }).then(
            ({ status }) => status,
            () => "refused",
          ),
        url + path,
      );
    assert.equal(await call("/v3/auth/status"), 200);
    assert.equal(await call("/datum/v1/session"), "refused");
    await stranger.page.evaluate(
      (src) => void document.body.append(Object.assign(document.createElement("iframe"), { src })),
      `${url}/console/`,
    );
    await eventually(() => assert.match(stranger.log.join(), /frame-ancestors/));
    stranger.log.length = 0;
  },
);

scene("--console=read hides editing, and --console=off the page", async ({ cluster, enter }) => {
  const leader = await cluster.leader();
  const member = cluster.members.slice(1).find((one) => one !== leader) ?? leader;
  const restart = async (flag: string) => {
    await member.kill();
    member.flags = [...member.flags.filter((one) => !one.startsWith("--console")), flag];
    member.start();
    await member.ready();
  };
  await restart("--console=read");
  const root = await enter({}, member);
  await root.visit();
  await root.logIn("root");
  await root.sees("Read-only console");
  for (const [place, sign] of [
    ["keys?key=/platform/logging.yaml", "level"],
    ["history?prefix=/shop/", "More replicas"],
    ["history?tab=retention", "No retention rules"],
    ["transfer", "Preview the export"],
    ["users", "reader"],
    ["users?tab=roles", "/shop/prod/*"],
    ["users?tab=limits", "No limits"],
  ]) {
    await root.visit(place);
    await root.sees(sign);
    const editing = root.page.getByRole("button", {
      name: /New|save|Delete|Upload|Roll|Add|Remove|Give|Roles of|Files/,
    });
    assert.deepEqual(await editing.allTextContents(), [], place);
  }
  await root.page.goto("about:blank");
  await restart("--console=off");
  assert.equal((await fetch(`${member.url}/console/`)).status, 404);
});
