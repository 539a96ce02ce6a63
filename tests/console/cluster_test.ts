// SPDX-License-Identifier: Apache-2.0
//
// The views Cluster and Health, while members are killed.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { type Person, scenesOn } from "./browser";
import { type Member, base64, eventually } from "./cluster";
import { addExample } from "./example";

/** The first member makes backups, and also listens with a certificate that expires soon. */
function flagsOf({ name, directory, url }: Member): string[] {
  if (name !== "n1") return [];
  const [key, certificate] = [`${directory}.key`, `${directory}.crt`];
  const request = "req -x509 -newkey ed25519 -nodes -days 10 -subj /CN=n1".split(" ");
  execFileSync("openssl", [...request, "-keyout", key, "-out", certificate], { stdio: "pipe" });
  const secure = url.replace("http", "https").replace(":2379", ":2378");
  return [
    `--listen-client-urls=${url},${secure}`,
    `--cert-file=${certificate}`,
    `--key-file=${key}`,
    `--backup-dir=${directory}.backups`,
  ];
}

const scene = scenesOn({ flags: flagsOf }, async (cluster) => {
  await addExample(cluster);
  await cluster.enableAuthentication();
});

async function fact(person: Person, member: Member, name: string): Promise<string> {
  return person.find("region", member.name).locator(`dt:text-is("${name}") + dd`).innerText();
}

scene(
  "health shows alarms, load, prefixes, leases, backups and certificates",
  async ({ cluster, enter }) => {
    await cluster.call("/v3/lease/grant", { ID: "9223372036854775807", TTL: 7200 });
    const root = await enter();
    await root.visit("health");
    await root.logIn("root");
    await root.sees(/The certificate .*cert-file of n1 expires in 9 days/);
    await root.sees(/7fffffffffffffff/, root.find("region", "Leases"));
    await root.sees(/of 2 hours left/);
    await root.sees(/interval: /, root.find("region", "Last backup"));

    const writes = root.find("region", "Requests a second").getByRole("row", { name: /^Writes/ });
    await eventually(async () => {
      await cluster.call("/v3/kv/put", {
        key: base64("/load/key"),
        value: base64("x".repeat(1000)),
      });
      assert.match(await writes.innerText({ timeout: 100 }), /[1-9]/);
    });
    await root.sees(/\/shop\/prod\/keys: 4 /, root.find("region", "Largest prefixes"));

    const { header } = await cluster.call<{ header: { member_id: string } }>(
      "/v3/maintenance/status",
    );
    const alarm = { memberID: header.member_id, alarm: "NOSPACE" };
    await cluster.call("/v3/maintenance/alarm", { ...alarm, action: "ACTIVATE" });
    await root.sees("NOSPACE on n1");
    await root.sees("datumctl alarm disarm");
    await root.checks("health");
    await cluster.call("/v3/maintenance/alarm", { ...alarm, action: "DEACTIVATE" });
  },
);

scene(
  "the cluster view shows an election, a lost quorum and the recovery",
  async ({ cluster, enter }) => {
    const first = await cluster.leader();
    const [home, other] = cluster.members.filter((member) => member !== first);
    const root = await enter({}, home);
    await root.visit("cluster");
    await root.logIn("root");
    await root.sees(`${first.name} is the leader`);
    await root.sees("The cluster can lose 1 and go on.");
    const status = await cluster.call<{ leader: string; raftTerm: string }>(
      "/v3/maintenance/status",
    );
    await root.sees(BigInt(status.leader).toString(16), root.find("region", first.name));
    assert.equal(await fact(root, first, "Term"), status.raftTerm);
    assert.equal(await fact(root, first, "votedFor"), first.name);
    const applied = BigInt(await fact(root, home, "Applied"));
    await cluster.put("/more", "");
    await eventually(async () => assert(BigInt(await fact(root, home, "Applied")) > applied));
    for (const clock of [
      root.find("timer", "Heartbeat due"),
      root.find("timer", "Leader due").first(),
    ]) {
      const shown = await clock.innerText();
      await eventually(async () => assert.notEqual(await clock.innerText(), shown));
    }
    await root.checks("cluster");

    await first.kill();
    const second = await eventually(() => cluster.leader());
    await root.sees(`${second.name} is the leader`);
    await root.sees("If one fails now, writes stop.");
    await root.sees("No answer", root.find("region", first.name));
    const term = await fact(root, second, "Term");
    assert(BigInt(term) > BigInt(status.raftTerm));
    const voter = second === home ? other : home;
    for (const event of [
      `${second.name} starts an election for term ${term}`,
      `${voter.name} votes for ${second.name} in term ${term}`,
      `${second.name} wins the election of term ${term}`,
    ]) {
      await root.sees(event, root.find("region", "Elections"));
    }
    await root.find("region", "Timeline").getByTitle(`Leader · Term ${term}`).waitFor();
    await root.press("Dark theme");
    await root.checks("election");

    await other.kill();
    await root.sees("No quorum: 1 of 3 voters are here, and 2 are needed");
    await root.sees(`${home.name} has no leader, and asks for pre-votes`);
    await root.checks("no-quorum");

    // An operator who comes only now can still log in. The first attempts may wait for a leader.
    const late = await enter({}, home);
    await late.visit("cluster");
    await eventually(async () => {
      if (
        await late
          .find("button", "Log in")
          .isEnabled({ timeout: 1000 })
          .catch(() => false)
      )
        await late.logIn("root");
      await late.page.getByText("No quorum").waitFor({ timeout: 1000 });
    });
    await late.find("link", "Health").click();
    await late.sees("Too few members answer");

    first.start();
    other.start();
    await root.sees("The cluster can lose 1 and go on.");
    await root.press("Show more");
    await root.sees(`${first.name} starts in term ${status.raftTerm}`);
    // Only a leader knows the time of a lease, and Health has asked while there was none.
    late.forgives(/503.*(authenticate|timetolive)/);
  },
);

scene(
  "when its own member dies, the page leads to the others, and recovers",
  async ({ cluster, enter }) => {
    const home = await eventually(() => cluster.leader());
    const root = await enter({}, home);
    await root.visit("cluster");
    await root.logIn("root");
    await root.sees(`${home.name} is the leader`);
    await home.kill();
    await root.sees("This member does not answer");
    assert.equal(await root.page.getByRole("link", { name: "Open the console of" }).count(), 2);
    await root.checks("member-gone");
    home.start();
    await root.sees("The cluster can lose 1 and go on.");
    await root.expectsFailed(/net::ERR_/);
  },
);
