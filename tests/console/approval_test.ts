// SPDX-License-Identifier: Apache-2.0
//
// The whole way of a change: single sign-on, the schema, and an approval while the leader dies.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import { scenesOn } from "./browser";
import { type Member, base64, eventually } from "./cluster";
import { Provider } from "./provider";

const KEY = "/shop/prod/db.yaml";

const provider = await Provider.start({
  users: { ann: ["developers"], bob: ["developers"] },
  roles: { developers: ["shop"] },
});

const scene = scenesOn({ flags: provider.flags() }, async (cluster) => {
  await cluster.put(KEY, "pool: 5");
  await cluster.addUser("shop", "/shop/");
  await cluster.enableAuthentication();
  const schema = "properties: {pool: {type: integer, maximum: 100}}";
  await cluster.call("/datum/v1/policy/set", {
    policy: { prefix: base64("/shop/prod/"), schema, approvals: 1 },
  });
});

/** An application that watches /shop/. The result grows by each value that it gets. */
async function watchShop({ url }: Member, token: string): Promise<string[]> {
  const call = request(`${url}/v3/watch`, { method: "POST", headers: { authorization: token } });
  call.end(
    JSON.stringify({ create_request: { key: base64("/shop/"), range_end: base64("/shop0") } }),
  );
  const [input] = (await once(call, "response")) as [IncomingMessage];
  const values: string[] = [];
  const lines = createInterface({ input });
  lines.on("error", (error) => values.push(String(error)));
  lines.on("line", (line) => {
    const { result } = JSON.parse(line) as { result: { events?: { kv: { value: string } }[] } };
    for (const { kv } of result.events ?? []) values.push(atob(kv.value));
  });
  await once(lines, "line");
  return values;
}

for (const [moment, value] of [
  ["before the approval reaches it", "pool: 50"],
  ["after the write, and the answer is lost", "pool: 60"],
]) {
  scene(`a change arrives once if the leader dies ${moment}`, async ({ cluster, enter }) => {
    const leader = await eventually(() => cluster.leader());
    const [first, second] = cluster.members.filter((member) => member !== leader);
    const { token } = await cluster.call<{ token: string }>(
      "/v3/auth/authenticate",
      { name: "shop", password: "secret" },
      first,
    );
    const received = await watchShop(first, token);

    const ann = await enter({}, first);
    await ann.visit(`keys?key=${KEY}`);
    await provider.logIn(ann.page, "ann");
    await ann.editor.press("Control+a");
    await ann.page.keyboard.insertText("pool: 500");
    await ann.press("Review and save");
    await ann.sees("Line 1: /pool must be at most 100");
    await ann.checks("stopped");
    await ann.confirm("Cancel");
    await ann.editor.press("Control+a");
    await ann.page.keyboard.insertText(value);
    await ann.press("Review and save");
    await ann.fill("Message", "More connections for the sale");
    await ann.confirm("Propose");
    await ann.sees("Nothing is written yet");
    await ann.checks("proposed");

    const bob = await enter({}, second);
    await bob.visit("review");
    await provider.logIn(bob.page, "bob");
    await bob.checks("waiting");
    await bob.row("sso:company:ann@example.com").getByRole("link").click();
    await bob.sees(value, bob.find("textbox", "Proposed"));
    assert.deepEqual(received, []);
    await bob.page.route(
      "**/proposal/approve",
      async (route) => {
        const isWritten = moment.startsWith("after");
        if (isWritten) await route.fetch();
        await leader.kill();
        await (isWritten ? route.abort() : route.continue());
      },
      { times: 1 },
    );
    await bob.press("Approve");
    await bob.confirm("Approve");
    for (const person of [ann, bob]) await person.sees("Written as revision");
    assert.notEqual(await eventually(() => cluster.leader()), leader);
    await bob.find("link", KEY).click();
    await bob.sees("sso:company:ann@example.comapproved by sso:company:bob@example.com");
    await bob.checks("history");

    // A watch keeps the order, so a second copy would come before this.
    await cluster.call("/v3/kv/put", { key: base64("/shop/end"), value: base64("end") }, first);
    await eventually(() => assert(received.includes("end")));
    assert.deepEqual(received, [value, "end"]);
    for (const person of [ann, bob]) person.forgives(/503|ERR_FAILED.*approve/);
    leader.start();
    await leader.ready();
  });
}
