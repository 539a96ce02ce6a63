// SPDX-License-Identifier: Apache-2.0
//
// The views History and Import & export. The revisions of this cluster are above 2^53.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { zipSync } from "fflate";
import { type Person, scenesOn } from "./browser";
import { Cluster, type Options, eventually, program } from "./cluster";

async function restoredWithLargeRevisions(): Promise<Options> {
  const first = await Cluster.start({ names: ["first"] });
  const backup = join(mkdtempSync(join(process.env.TEST_TMPDIR ?? tmpdir(), "backup-")), "db");
  const datumctl = (...words: string[]) =>
    execFileSync(program("DATUMCTL"), words, { stdio: "pipe" });
  datumctl(`--endpoints=${first.members[0].url}`, "snapshot", "save", backup);
  await first.stop();
  const bump = [`--bump-revision=${2n ** 60n}`, "--mark-compacted"];
  return { prepare: (identity) => datumctl("snapshot", "restore", backup, ...identity, ...bump) };
}

const scene = scenesOn(restoredWithLargeRevisions);

async function choose(person: Person, button: string, path: string): Promise<void> {
  const [chooser] = await Promise.all([
    person.page.waitForEvent("filechooser"),
    person.press(button),
  ]);
  await chooser.setFiles(path);
}

async function download(person: Person, button: string): Promise<string> {
  const [file] = await Promise.all([person.page.waitForEvent("download"), person.press(button)]);
  return file.path();
}

scene(
  "a key's versions are compared and rolled back, and revisions stay exact",
  async ({ cluster, enter }) => {
    const revisions: string[] = [];
    for (const word of ["one", "two", "three"])
      revisions.push(await cluster.put("/one/key", `value ${word}`, { message: `To ${word}` }));
    assert(BigInt(revisions[0]) > 2n ** 53n);
    const ann = await enter();
    await ann.visit("keys?key=/one/key");
    await ann.sees(`Revision ${revisions[2]}`);
    await ann.append(1, "!");
    await ann.save();
    await ann.sees(`Saved as revision ${BigInt(revisions[2]) + 1n}`);

    await ann.find("tab", "History").click();
    await ann.find("checkbox", revisions[2]).check();
    await ann.find("checkbox", revisions[0]).check();
    await ann.checks("key-history");
    await ann.press("Compare");
    await ann.sees("value one", ann.find("textbox", `Revision ${revisions[0]}`));
    await ann.sees("value three", ann.find("textbox", `Revision ${revisions[2]}`));
    await ann.checks("comparison");
    await ann.confirm("Close");
    await ann.press("Show this change", ann.row("To two"));
    await ann.sees("value one", ann.dialog);
    await ann.sees("value two", ann.dialog);
    await ann.confirm("Close");

    await ann.press("Roll back to this revision", ann.row("To two"));
    await ann.sees("value two", ann.dialog);
    await ann.confirm("Roll back");
    assert.equal(await cluster.text("/one/key"), "value two");
    await ann.row(`Roll back to revision ${revisions[1]}`).waitFor();
  },
);

scene("a prefix is rolled back as its preview says, or not at all", async ({ cluster, enter }) => {
  await cluster.call("/v3/lease/grant", { ID: 7, TTL: 3600 });
  await cluster.put("/app/leased", "leased", { lease: "7" });
  for (const name of ["changed", "deleted"]) await cluster.put(`/app/${name}`, "good");
  const good = await cluster.put("/app/same", "good", { message: "Release 1" });
  await cluster.put("/app/changed", "bad", { message: "Release 2" });
  await cluster.put("/app/new", "bad");
  await cluster.put("/apple", "other");
  await cluster.delete("/app/deleted");
  await cluster.call("/v3/lease/revoke", { ID: 7 });

  const ann = await enter();
  await ann.visit("history");
  await ann.row("/apple").waitFor();
  await ann.fill("Prefix", "/app/");
  await ann.page.keyboard.press("Enter");
  await ann.row("/apple").waitFor({ state: "detached" });
  await ann.checks("history");
  await ann.press("Roll back to a moment");
  await ann.fill("or revision", good);
  await ann.confirm("Preview");
  await ann.sees("1 to add, 1 to change, 1 to delete, 1 unchanged");
  await ann.sees("Skip: its lease has ended");
  await ann.find("checkbox", "Restore these keys without a lease").check();
  await ann.sees("2 to add, 1 to change, 1 to delete, 1 unchanged");
  await ann.dialog.getByText("/app/changed").click();
  await ann.sees("bad", ann.find("textbox", "Now"));
  await ann.checks("rollback");

  await cluster.put("/app/later", "bad");
  await ann.press("Roll back");
  await ann.sees("Somebody else was faster");
  await ann.expectsFailed(/409.*apply/);
  assert.equal(await cluster.text("/app/changed"), "bad");
  await ann.press("Preview again");
  await ann.sees("2 to add, 1 to change, 2 to delete, 1 unchanged");
  await ann.confirm("Roll back");
  const now = await Promise.all(
    ["/app/changed", "/app/deleted", "/app/leased", "/app/new", "/app/later", "/apple"].map((key) =>
      cluster.text(key),
    ),
  );
  assert.deepEqual(now, ["good", "good", "leased", undefined, undefined, "other"]);
});

scene(
  "a rule keeps a deleted key past a compaction, and it comes back",
  async ({ cluster, enter }) => {
    const ann = await enter();
    await ann.visit("history?prefix=/kept/&tab=retention");
    await ann.sees("No retention rules");
    await ann.press("Add a rule");
    await ann.fill("Keep all versions for", "7");
    await ann.checks("rule");
    await ann.confirm("Save");
    await ann.row(/\/kept\/\*207 days/).waitFor();

    await cluster.put("/kept/a", "precious");
    await ann.visit("keys?key=/kept/a");
    await ann.press("Delete the key");
    await ann.fill("Message", "A mistake");
    await ann.confirm("Delete");
    await ann.sees("This key does not exist");
    await cluster.call("/v3/kv/compaction", { revision: await cluster.put("/later", "") });

    await ann.visit("history?prefix=/kept/&tab=deleted");
    await ann.row("A mistake").waitFor();
    await ann.checks("deleted");
    await ann.press("Restore");
    await ann.sees("precious", ann.dialog);
    await ann.confirm("Restore");
    assert.equal(await cluster.text("/kept/a"), "precious");
    await ann.sees("No deleted keys");

    await ann.find("tab", "Retention").click();
    await ann.press("Remove the rule for /kept/*");
    await ann.confirm("Remove");
    await ann.sees("No retention rules");
  },
);

scene("a rollback that the history cannot complete needs consent", async ({ cluster, enter }) => {
  await cluster.call("/datum/v1/retention/set", { rule: { prefix: btoa("/part/"), versions: 2 } });
  await cluster.put("/part/a", "old");
  const old = await cluster.put("/part/b", "old", { message: "The old state" });
  for (const key of ["a", "a", "a", "b"]) await cluster.put(`/part/${key}`, "new");
  await cluster.call("/v3/kv/compaction", { revision: await cluster.put("/later", "") });
  await eventually(async () => {
    const then = await cluster.call("/datum/v1/read", {
      key: btoa("/part/a"),
      at: { revision: old },
    });
    assert(then.unknown_keys);
  });
  const ann = await enter();
  await ann.visit("history?prefix=/part/");
  await ann.press("Roll back to this revision", ann.row("The old state"));
  await ann.sees("Skip: its old state is not retained");
  await ann.press("Roll back");
  await ann.dialog.locator("input:invalid:focus").check();
  assert.equal(await cluster.text("/part/b"), "new");
  await ann.confirm("Roll back");
  assert.equal(await cluster.text("/part/b"), "old");
});

scene("an export goes back in unchanged, as ZIP and as JSON", async ({ cluster, enter }) => {
  const values = {
    "a.yaml": Buffer.from("a: 1\r\n"),
    "目录/b.bin": Buffer.from([0, 0xff]),
    empty: Buffer.alloc(0),
  };
  for (const [name, value] of Object.entries(values)) await cluster.put(`/out/${name}`, value);
  const ann = await enter();
  await ann.visit("transfer?prefix=/out");
  await ann.checks("transfer");
  await ann.press("Preview the export");
  await ann.sees("Keys: 3, with 8 B");
  await ann.checks("export");
  const [zip, json] = [await download(ann, "Download ZIP"), await download(ann, "Download JSON")];
  await ann.confirm("Close");

  await cluster.put("/out/a.yaml", "changed");
  await choose(ann, "ZIP or JSON export", json);
  await ann.sees("0 to add, 1 to change, 0 to delete, 2 unchanged");
  await ann.confirm("Import");
  assert.equal(await cluster.text("/out/a.yaml"), "a: 1\r\n");

  await ann.fill("Prefix", "/in/");
  await choose(ann, "ZIP or JSON export", json);
  await ann.sees("/out/a.yaml is outside of the prefix");
  await ann.confirm("Cancel");
  await choose(ann, "ZIP or JSON export", zip);
  await ann.sees("3 to add");
  await ann.checks("import");
  await ann.confirm("Import");
  for (const [name, value] of Object.entries(values))
    assert.deepEqual((await cluster.get(`/in/${name}`))?.value, value);

  // Who packs a folder, and not its files, gets its name before each path.
  const packed = join(cluster.directory, "packed.zip");
  writeFileSync(
    packed,
    zipSync({ "config/a.yaml": values["a.yaml"], "config/db/b": values.empty }),
  );
  await choose(ann, "ZIP or JSON export", packed);
  await ann.sees("2 to add, 0 to change");
  await ann.find("checkbox", "Leave the folder config/ out of the keys").check();
  await ann.sees("1 to add, 0 to change, 0 to delete, 1 unchanged");
  await ann.checks("import-of-a-folder");
  await ann.confirm("Import");
  assert.equal(await cluster.text("/in/db/b"), "");

  const cut = join(cluster.directory, "cut.zip");
  writeFileSync(cut, readFileSync(zip).subarray(0, 100));
  await choose(ann, "ZIP or JSON export", cut);
  await ann.sees("The archive cannot be read");
  assert(await ann.dialog.getByRole("button", { name: "Import" }).isDisabled());
});

scene(
  "a folder is imported as one revision, and deletes keys only if asked",
  async ({ cluster, enter }) => {
    const folder = join(cluster.directory, "config");
    for (const inner of ["db", ".git"]) mkdirSync(join(folder, inner), { recursive: true });
    for (const path of ["app.json", "db/main.yaml", ".git/HEAD"])
      writeFileSync(join(folder, path), "{}");
    await cluster.put("/folder/old", "old");
    const ann = await enter();
    await ann.visit("transfer?prefix=/folder/");
    await choose(ann, "Folder", folder);
    await ann.sees("2 to add, 0 to change, 0 to delete");
    await ann.confirm("Cancel");
    await ann.page.getByLabel("Also delete keys").check();
    await choose(ann, "Folder", folder);
    await ann.sees("2 to add, 0 to change, 1 to delete");
    await ann.sees("This deletes 1 of 1 keys.");
    await ann.find("checkbox", "Go on anyway").check();
    await ann.confirm("Import");
    const [app, db] = [
      await cluster.get("/folder/app.json"),
      await cluster.get("/folder/db/main.yaml"),
    ];
    assert(app && app.mod_revision === db?.mod_revision);
    assert.equal(await cluster.get("/folder/old"), undefined);
  },
);

scene("the preview says that an import is too large", async ({ cluster, enter }) => {
  const ann = await enter();
  await ann.visit("transfer?prefix=/large/");
  for (const [files, bytes, reason] of [
    [3, 1536 << 10, "/large/0 is too large. A key with its value can have 1.5 MiB"],
    [20, 1 << 20, "One revision can write 20 MiB"],
  ] as const) {
    const folder = join(cluster.directory, `${files} files`);
    mkdirSync(folder);
    for (let file = 0; file < files; file++)
      writeFileSync(join(folder, String(file)), Buffer.alloc(bytes));
    await choose(ann, "Folder", folder);
    await ann.sees(reason);
    assert(await ann.dialog.getByRole("button", { name: "Import" }).isDisabled());
    await ann.confirm("Cancel");
  }
});

scene(
  "an import checks what apply checks, and is one row of the history",
  async ({ cluster, enter }) => {
    const folder = join(cluster.directory, "checked");
    mkdirSync(folder);
    const files = {
      "a.json": '{"orders": 100,,}',
      "b.yaml": "a: 1\nb: *c\n",
      "c.yaml": "a: 1",
      "d.txt": "{",
      ".env": "secret",
      "x.swp": "",
      ".gitignore": "*.swp",
      ".datumignore": ".env",
    };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    const ann = await enter();
    await ann.visit("transfer?prefix=/checked/");
    await choose(ann, "Folder", folder);
    await ann.sees("/checked/a.json has a syntax error in line 1");
    await ann.sees("/checked/b.yaml has a syntax error in line 2");
    await ann.sees("git ignores /checked/x.swp");
    await ann.checks("import-with-warnings");
    await ann.fill("Message", "Six files");
    await ann.press("Import");
    await ann.dialog.locator("input:invalid:focus").check();
    assert.equal(await cluster.get("/checked/a.json"), undefined);
    await ann.confirm("Import");
    assert.equal(await cluster.get("/checked/.env"), undefined);
    await ann.visit("history?prefix=/checked/");
    await ann.row("Six files").getByText("6 keys").click();
    await ann.sees("/checked/c.yaml");
    await ann.checks("history-by-revision");
  },
);

scene("a folder is copied, compared, renamed and deleted", async ({ cluster, enter }) => {
  for (const key of ["/stage/a", "/stage/db/b", "/stage-eu/a"]) await cluster.put(key, "1");
  await cluster.put("/live/a", "2");
  const ann = await enter();
  await ann.visit("keys");
  await ann.choose("stage/");
  await ann.find("link", "Compare, copy, rename or delete /stage/").click();
  await ann.fill("Other prefix", "/live");
  await ann.press("Compare");
  await ann.sees("Different: 2. Equal: 0.");
  await ann.sees("Only in /stage/");
  await ann.checks("two-prefixes");
  await ann.confirm("Close");
  await ann.checks("folders");
  await ann.press("Copy");
  await ann.sees("/live/a exists, and is replaced.");
  await ann.find("checkbox", "Go on anyway").check();
  await ann.confirm("Copy");
  await ann.fill("Other prefix", "/stage/inner");
  await ann.press("Rename");
  await ann.sees("One of the prefixes contains the other.");
  await ann.confirm("Cancel");
  await ann.fill("Other prefix", "/next");
  await ann.press("Rename");
  await ann.confirm("Rename");
  const state = () =>
    Promise.all(
      ["/stage/a", "/stage-eu/a", "/live/a", "/next/db/b"].map((key) => cluster.text(key)),
    );
  assert.deepEqual(await state(), [undefined, "1", "1", "1"]);
  await ann.fill("Prefix", "/next");
  await ann.press("Delete");
  await ann.confirm("Delete");
  assert.deepEqual(await state(), [undefined, "1", "1", undefined]);
});
