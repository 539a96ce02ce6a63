// SPDX-License-Identifier: Apache-2.0
//
// The view Configuration, on a cluster without authentication.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { scenesOn } from "./browser";
import { type Member, base64, eventually, program } from "./cluster";
import { CHECKOUT, addExample } from "./example";

function nacosUrl({ url }: Member): string {
  return url.replace(":23", ":88");
}

const scene = scenesOn({ flags: (member) => [`--nacos-listen-urls=${nacosUrl(member)}`] });

scene(
  "a new user follows the log to the console, and creates the first key",
  async ({ cluster, enter }) => {
    const ann = await enter();
    const address = /http:\/\/\S+\/console\/?/.exec(ann.member.log());
    assert(address, "the log has no address");
    await ann.page.goto(address[0]);
    await ann.sees("No keys yet");
    await ann.sees("The cluster is open");
    await ann.checks("empty");

    await ann.press("New key");
    await ann.fill("Key", "/first/app.json");
    await ann.confirm("Continue");
    await ann.append(1, '{"port": 80,}');
    await ann.sees(/^Line 1: /);
    await ann.page.locator(".cm-lintRange-error").first().waitFor();
    await ann.press("Review and save");
    await ann.sees("The new value has a syntax error");
    await ann.confirm("Cancel");
    await ann.editor.press("Control+a");
    await ann.page.keyboard.type('{"port": 80}');
    await ann.save("The first one");

    assert.equal(await cluster.text("/first/app.json"), '{"port": 80}');
    await ann.find("treeitem", "app.json").waitFor();
    await ann.find("tab", "History").click();
    await ann.row("The first one").waitFor();
  },
);

scene("the tree, the URL of a key, and the search", async ({ cluster, enter }) => {
  await addExample(cluster);
  const ann = await enter();
  await ann.visit();
  await ann.choose("shop/", "prod/", "checkout.yaml");
  await ann.sees("db1.example.com");
  assert(ann.page.url().endsWith(`#/keys?key=${CHECKOUT}`));
  await ann.page.reload();
  await ann.page.getByRole("treeitem", { name: "checkout.yaml", selected: true }).waitFor();
  await ann.sees("db1.example.com");
  await ann.checks("key");

  await ann.fill("Search names and values", "STAGING-db");
  await ann.page.getByRole("link", { name: /staging\/checkout.yaml.*6: host/ }).click();
  await ann.sees("staging-db.example.com", ann.editor);
  await ann.checks("search");
  await ann.fill("Search names and values", "/platform/l");
  await ann.choose("/platform/logging.yaml");
  await ann.seesInEditor("level: info\n");
  await ann.fill("Search names and values", "no such text");
  await ann.sees("Nothing found");
});

scene("a large folder comes in pages, and any separator works", async ({ cluster, enter }) => {
  const edits = Array.from({ length: 250 }, (_, index) => ({
    key: base64(`many.k${1000 + index}`),
  }));
  await cluster.call("/datum/v1/apply", { edits });
  const ann = await enter();
  await ann.visit();
  await ann.fill("Separator", ".");
  await ann.choose("many.");
  await ann.find("treeitem", "k1199").waitFor();
  assert.equal(await ann.find("treeitem", "k1200").count(), 0);
  await ann.choose("Show more");
  await ann.find("treeitem", "k1249").waitFor();
  await cluster.call("/v3/kv/deleterange", { key: base64("many."), range_end: base64("many/") });
  await ann.find("treeitem", "many.").waitFor({ state: "detached" });
});

scene("the keyboard alone opens, edits and saves a key", async ({ cluster, enter }) => {
  await cluster.put("/~keys/a", "a");
  await cluster.put("/~keys/b", "b");
  const ann = await enter();
  const { keyboard } = ann.page;
  const tabTo = (selector: string) =>
    eventually(async () => {
      await keyboard.press("Tab");
      assert.equal(await ann.page.locator(`${selector}:focus`).count(), 1);
    });
  await ann.visit();
  await ann.find("treeitem", "~keys/").waitFor();
  await tabTo("[role=tree]");
  for (const key of ["End", "ArrowRight"]) await keyboard.press(key);
  await ann.find("treeitem", "b").waitFor();
  for (const key of ["ArrowDown", "ArrowDown", "Enter"]) await keyboard.press(key);
  await ann.seesInEditor("b");
  await tabTo(".cm-content");
  await keyboard.type("a");
  await keyboard.press("Control+s");
  await ann.dialog.waitFor();
  await keyboard.press("Escape");
  await ann.page.locator(".cm-content:focus").waitFor();
  await keyboard.press("Control+s");
  await ann.dialog.locator("input:focus").waitFor();
  await keyboard.type("By keyboard\n");
  await ann.sees(/^Saved as revision/);
  assert.equal(await cluster.text("/~keys/b"), "ab");
});

scene(
  "saving keeps the lease, the line ends and the byte order mark",
  async ({ cluster, enter }) => {
    const lease = "9007199254740993";
    await cluster.call("/v3/lease/grant", { ID: lease, TTL: 3600 });
    await cluster.put("/kept/a.properties", "\ufeffa=1\r\nb=中\r\n", { lease });
    const ann = await enter();
    await ann.visit("keys?key=/kept/a.properties");
    await ann.sees("Lease 20000000000001");
    await ann.append(2, "文\na=\\u12");
    await ann.sees("Line 3: not valid properties: \\u needs four hex digits");
    await ann.save();
    const stored = await cluster.get("/kept/a.properties");
    assert.equal(stored?.value.toString(), "\ufeffa=1\r\nb=中文\r\na=\\u12\r\n");
    assert.equal(stored.lease, lease);
  },
);

scene("bytes are shown as hex, and go in and out as files", async ({ cluster, enter }) => {
  const key = Buffer.from("/bytes/\xff\x00 #&%", "latin1");
  await cluster.put(key, Buffer.from([0, 0x41, 0xff]));
  const ann = await enter();
  await ann.visit();
  await ann.choose("bytes/", "\\xff\\x00 #&%");
  await ann.page.reload();
  await ann.sees(/00000000 +00 41 ff +\.A\./);
  const [file] = await Promise.all([
    ann.page.waitForEvent("download"),
    ann.press("Download the value"),
  ]);
  assert.deepEqual(readFileSync(await file.path()), Buffer.from([0, 0x41, 0xff]));

  const [chooser] = await Promise.all([
    ann.page.waitForEvent("filechooser"),
    ann.press("Upload a file as the value"),
  ]);
  await chooser.setFiles({ name: "new.bin", mimeType: "", buffer: Buffer.from([0, 0x42]) });
  await ann.sees(/00 42/, ann.dialog);
  await ann.checks("hex");
  await ann.confirm("Save");
  assert.deepEqual((await cluster.get(key))?.value, Buffer.from([0, 0x42]));
});

scene("changes by others appear live", async ({ cluster, enter }) => {
  await cluster.put("/live/a.yaml", "a: 1");
  const ann = await enter({}, cluster.members[1]);
  await ann.visit("keys?key=/live/a.yaml");
  await ann.seesInEditor("a: 1");
  for (let value = 2; value <= 20; value++) await cluster.put("/live/a.yaml", `a: ${value}`);
  await ann.seesInEditor("a: 20");
  await cluster.put("/live/a.yaml", "a: 1\n b: [");
  await ann.sees(/^Line \d: /);
  await cluster.put("/live/b", "");
  await ann.find("treeitem", "b").waitFor();
  await cluster.delete("/live/a.yaml");
  await ann.sees("This key does not exist");
});

scene("undo does not take back the change of another", async ({ cluster, enter }) => {
  await cluster.put("/undo", "a=1\nb=1");
  const ann = await enter();
  await ann.visit("keys?key=/undo");
  await ann.seesInEditor("a=1\nb=1");
  await cluster.put("/undo", "a=1\nb=theirs");
  await ann.seesInEditor("a=1\nb=theirs");
  await ann.append(1, "x");
  for (let times = 0; times < 3; times++) await ann.page.keyboard.press("Control+z");
  await ann.append(1, "0");
  await ann.seesInEditor("a=10\nb=theirs");
});

scene("two editors collide, and neither edit is lost", async ({ cluster, enter }) => {
  await cluster.put("/both/a.yaml", "a: 1\nb: 2\nc: 3\nd: 4\n");
  const [ann, bob] = [await enter(), await enter({ colorScheme: "dark" }, cluster.members[2])];
  for (const person of [ann, bob]) await person.visit("keys?key=/both/a.yaml");
  await ann.append(1, "0");
  await bob.append(4, "0");
  await ann.press("Review and save");
  await ann.sees("a: 10", ann.dialog);
  await ann.checks("save");
  await ann.confirm("Save");

  await bob.sees("Somebody has changed this key while you were editing");
  await bob.seesInEditor("a: 1\nb: 2\nc: 3\nd: 40\n");
  await bob.press("Review and save");
  await bob.sees("a: 10", bob.dialog);
  await bob.sees("d: 40", bob.dialog);
  await bob.checks("conflict");
  await bob.confirm("Merge both");
  await bob.save();
  assert.equal(await cluster.text("/both/a.yaml"), "a: 10\nb: 2\nc: 3\nd: 40\n");

  // Now they change the same line.
  await ann.seesInEditor("a: 10\nb: 2\nc: 3\nd: 40\n");
  await ann.append(2, "1");
  await bob.append(2, "2");
  await ann.save();
  await bob.press("Compare both edits");
  await bob.confirm("Merge both");
  await bob.seesInEditor(
    "a: 10\n<<<<<<< yours\nb: 22\n=======\nb: 21\n>>>>>>> theirs\nc: 3\nd: 40\n",
  );
  await bob.sees("Line 2: Both edits changed these lines");
});

scene(
  "the server refuses a save that another has overtaken on its way",
  async ({ cluster, enter }) => {
    await cluster.put("/race", "start");
    const ann = await enter();
    await ann.visit("keys?key=/race");
    await ann.append(1, " mine");
    await ann.page.route("**/apply", async (route) => {
      await cluster.put("/race", "theirs");
      await route.continue();
    });
    await ann.press("Review and save");
    await ann.press("Save");
    await ann.expectsFailed(/409.*apply/);
    await ann.sees("Two edits of the same key");
    await ann.sees("start mine", ann.dialog);
    assert.equal(await cluster.text("/race"), "theirs");
  },
);

scene("a draft outlasts other views, and the deletion of its key", async ({ cluster, enter }) => {
  await cluster.put("/draft", "old\r\n");
  const ann = await enter();
  await ann.visit("keys?key=/draft");
  await ann.append(1, " and new");
  await ann.find("link", "Cluster").click();
  await cluster.delete("/draft");
  await ann.find("link", "Configuration").click();
  await ann.find("link", "Go on editing /draft").click();
  await ann.sees("This key was deleted while you were editing");
  await ann.press("Compare both edits");
  await ann.confirm("Go on with mine");
  await ann.save();
  assert.equal(await cluster.text("/draft"), "old and new\r\n");
});

scene("who has it lists the watches on all members", async ({ cluster, enter }) => {
  await cluster.put("/watched/a", "1");
  const ann = await enter();
  await ann.visit("keys?key=/watched/a&tab=watchers");
  await ann.sees("No client watches this key");
  const [, second, third] = cluster.members;
  const ends = [
    await cluster.watch(second, { key: base64("/watched/a") }, "checkout/1.0"),
    await cluster.watch(
      third,
      { key: base64("/watched/"), range_end: base64("/watched0") },
      "gateway/2.0",
    ),
    await cluster.watch(third, { key: base64("/other") }, "other/3.0"),
  ];
  const revision = await cluster.put("/watched/a", "2");
  await ann.row(new RegExp(`checkout/1.0.*n2/watched/a${revision} Sent`)).waitFor();
  await ann.row(new RegExp(`gateway/2.0.*n3/watched/\\*${revision} Sent`)).waitFor();
  assert.equal(await ann.row("other/3.0").count(), 0);
  await ann.checks("watchers");
  ends.forEach((end) => end());
  await ann.sees("No client watches this key");
});

scene(
  "the view Nacos shows listeners, and starts, stops and promotes a beta",
  async ({ cluster, enter }) => {
    const configs = `${nacosUrl(cluster.members[1])}/nacos/v1/cs/configs`;
    const id = { tenant: "test", group: "shop", dataId: "app.yaml" };
    const contentFor = async (address: string) =>
      (
        await fetch(`${configs}?${new URLSearchParams(id)}`, {
          headers: { "x-forwarded-for": address },
        })
      ).text();
    const ann = await enter();
    await ann.visit();
    await ann.find("link", "Nacos").click();
    await ann.sees("No configurations in this namespace");
    for (const tenant of ["", "test"]) {
      await fetch(configs, {
        method: "POST",
        body: new URLSearchParams({ ...id, tenant, content: "a: 1" }),
      });
    }
    for (const other of ["a-file", "shop/a copy", "shop/sub/x"])
      await cluster.put(`/nacos/config/test/${other}`, "no client can ask for this");
    await ann.page.getByLabel("Namespace").selectOption("test");
    await eventually(() => assert(ann.page.url().endsWith("prefix=/nacos/config/test/")));

    await cluster.put("/nacos/config/test/shop/blank", "");
    await ann.row(/blankEmpty: clients find nothing/).waitFor();
    await ann.row(/app.yamlPublished/).waitFor();
    await cluster.call("/v3/kv/deleterange", { key: btoa("/nacos/config/test/shop/blank") });
    await ann.row(/blank/).waitFor({ state: "detached" });

    await ann.press("Start a beta");
    await ann.fill("Addresses of the clients that get it", "10.0.0.0/24");
    await ann.press("Save");
    await ann.sees("List single addresses");
    await ann.fill("Addresses of the clients that get it", "10.0.0.7; 10.0.0.8");
    await ann.append(1, "1");
    const theirs = new URLSearchParams({ ...id, content: "a: theirs", betaIps: "10.0.0.9" });
    await fetch(configs, { method: "POST", body: theirs });
    await ann.press("Save");
    await ann.press("Show their edit");
    await ann.expectsFailed(/409.*apply/);
    await ann.sees("Somebody else has saved a beta for 10.0.0.9");
    await ann.sees("theirs", ann.find("textbox", "Now"));
    await ann.checks("beta-conflict");
    await ann.confirm("Save");
    assert.equal(await contentFor("10.0.0.7"), "a: 11");
    await ann.press("Stop the beta");
    await ann.confirm("Stop the beta");

    for (const [end, afterwards] of [
      ["Stop the beta", "a: 1"],
      ["Promote the beta", "a: 10"],
    ]) {
      await ann.press("Start a beta");
      await ann.fill("Addresses of the clients that get it", "10.0.0.7, 10.0.0.8");
      await ann.append(1, "0");
      await ann.checks("beta");
      await ann.confirm("Save");
      await ann.sees("Beta for 10.0.0.7,10.0.0.8");
      await ann.checks("nacos");
      assert.deepEqual(
        [await contentFor("10.0.0.8"), await contentFor("10.0.0.9")],
        ["a: 10", "a: 1"],
      );
      await ann.press(end);
      await ann.confirm(end);
      assert.deepEqual(
        [await contentFor("10.0.0.8"), await contentFor("10.0.0.9")],
        [afterwards, afterwards],
      );
    }

    const md5 = createHash("md5").update("a: 10").digest("hex");
    const poll = fetch(`${configs}/listener`, {
      method: "POST",
      headers: { "long-pulling-timeout": "300000", "user-agent": "shop/1.0" },
      body: new URLSearchParams({ "Listening-Configs": `app.yaml\x02shop\x02${md5}\x02test\x01` }),
    });
    await ann.find("link", "Who has it").click();
    await ann.row(new RegExp(`shop/1.0Nacos ${md5}.*n2.*Sent`)).waitFor();
    await ann.find("tab", "Value").click();
    await ann.append(1, "0");
    await ann.save();
    assert.equal(await (await poll).text(), "app.yaml%02shop%02test%01\n");
  },
);

scene("each view works on a phone, in Chinese and in the dark", async ({ enter }) => {
  const phone = { viewport: { width: 360, height: 740 }, hasTouch: true, isMobile: true };
  const li = await enter({ ...phone, locale: "zh-CN", colorScheme: "dark" });
  await li.visit();
  await li.choose("shop/", "prod/");
  await li.find("treeitem", "flags.json").waitFor();
  await li.checks("phone-tree");
  await li.choose("flags.json");
  await li.append(3, "0");
  await li.checks("phone-key");
  await li.press("检查并保存");
  await li.sees("250", li.dialog);
  await li.checks("phone-save");
  await li.confirm("保存");
  for (const [index, view] of [
    "历史",
    "导入导出",
    "Nacos",
    "服务",
    "集群",
    "健康",
    "用户",
  ].entries()) {
    await li.find("link", view).click();
    await li.page.getByRole("heading", { level: 1, name: view }).waitFor();
    await li.checks(`phone-view${index}`);
  }
  await li.press("浅色主题");
  await li.press("English");
  await li.page.reload();
  await li.find("button", "Dark theme").waitFor();
  assert.equal(await li.page.locator("html").getAttribute("lang"), "en");
  await li.checks("phone-english");
});

scene("who has it says which application has refused, and why", async ({ cluster, enter }) => {
  await cluster.put("/judged/a", "good");
  const sync = spawn(program("DATUMCTL"), [
    `--endpoints=${cluster.members[1].url}`,
    "sync",
    `${cluster.directory}/synced`,
    "--prefix=/judged/",
    "--name=edge",
    '--check=! grep bad "$DATUM_DIR/a"',
  ]);
  try {
    const ann = await enter();
    await ann.visit("keys?key=/judged/a&tab=watchers");
    await ann.row(/edge.*n2.*Accepted/).waitFor();
    const revision = await cluster.put("/judged/a", "<b>bad</b>");
    await ann.row(new RegExp(`edge.*Refused revision ${revision}.*<b>bad</b>`)).waitFor();
    assert.equal(await ann.row("Sent").count(), 0);
    await ann.checks("refusal");
    await ann.visit("keys?key=/judged/a");
    await ann.sees("Applications that refuse the stored values: 1");
    await ann.sees("--check has failed");
    await ann.checks("refusal-beside-the-value");
  } finally {
    sync.kill("SIGKILL");
  }
});
