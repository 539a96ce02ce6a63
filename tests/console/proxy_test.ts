// SPDX-License-Identifier: Apache-2.0
//
// The console behind a real nginx.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Person, scenesOn } from "./browser";
import { type Cluster, eventually } from "./cluster";
import { Provider } from "./provider";

const LABEL = '<i>"生产"';
const home = mkdtempSync(join(tmpdir(), "nginx-"));
writeFileSync(`${home}/users`, "ops:{PLAIN}ops\n");
const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=ann -keyout key -out certificate";
execFileSync("openssl", request.split(" "), { cwd: home, stdio: "ignore" });

const withTls = (url: string) => url.replace("http", "https").replace(":2379", ":2479");

const provider = await Provider.start({ users: { ann: ["ops"] }, roles: { ops: ["root"] } });

const scene = scenesOn({
  names: ["n1"],
  flags: ({ url }) => [
    `--console-label=${LABEL}`,
    "--console-color=red",
    `--listen-client-urls=${url},${withTls(url)}`,
    `--cert-file=${home}/certificate`,
    `--key-file=${home}/key`,
    `--trusted-ca-file=${home}/certificate`,
    "--client-cert-auth",
    ...provider.flags(),
  ],
});

/** The browser gets a name, because it would trust a loopback address, and send Sec-Fetch-Site. */
async function behind(cluster: Cluster, location: string, visit: (site: string) => Promise<void>) {
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (kind) => `${kind}_temp_path t;`,
  );
  const port = 20_000 + (process.pid % 10_000);
  const server = location.replaceAll("http://127.0.0.1:2379", cluster.members[0].url);
  // As root, nginx gives its folders to "nobody", whom own_network.sh's user namespace lacks.
  writeFileSync(
    `${home}/conf`,
    `user root; daemon off; master_process off; pid pid; events {}
    http { access_log off; ${paths.join("")} server { listen 127.0.0.1:${port}; ${server} } }`,
  );
  const nginx = spawn("nginx", ["-p", home, "-c", "conf", "-e", "stderr"], { stdio: "inherit" });
  try {
    await eventually(() => fetch(`http://127.0.0.1:${port}/`));
    await visit(`http://proxy.test:${port}`);
  } finally {
    if (nginx.kill("SIGKILL")) await once(nginx, "exit");
  }
}

async function seesChanges(ann: Person, cluster: Cluster): Promise<void> {
  for (const value of ["first", "second", "third"]) {
    await cluster.put("/a", value);
    await ann.seesInEditor(value);
  }
}

const PASS = "proxy_pass http://127.0.0.1:2379/; proxy_read_timeout 1h;";

for (const [name, path, more] of [
  ["by default", "/tools/datum/", ""],
  ["with another Host", "/", "proxy_set_header Host $host;"],
  ["if streams are held back", "/console/", "proxy_ignore_headers X-Accel-Buffering;"],
]) {
  scene(`changes appear ${name}`, ({ cluster, enter }) =>
    behind(cluster, `location ${path} { ${PASS} ${more} }`, async (site) => {
      const ann = await enter();
      // nginx holds back the header of a response with its body.
      const streams = more.includes("ignore") || ann.page.waitForResponse("**/v3/watch");
      await ann.page.goto(`${site}${path}console#/keys?key=/a`);
      await streams;
      await seesChanges(ann, cluster);
      await ann.page.close();
    }),
  );
}

scene(
  "the manual's recipe works, with both log-ins and the largest value",
  async ({ cluster, enter }) => {
    const recipe = /```nginx\n(.*?)```/s.exec(readFileSync("docs/console.md", "utf8"))?.[1];
    assert(recipe);
    await cluster.enableAuthentication();
    await behind(
      cluster,
      recipe.replace("/etc/nginx/datum.passwords", `${home}/users`),
      async (site) => {
        const ann = await enter({ httpCredentials: { username: "ops", password: "ops" } });
        await ann.page.goto(`${site}/datum/#/keys?key=/a`);
        await ann.sees(LABEL);
        await ann.logIn("root");
        await seesChanges(ann, cluster);
        assert((await ann.page.title()).startsWith(LABEL));
        const buffer = Buffer.alloc(1_500_000);
        await ann.page
          .locator("input[type=file]")
          .first()
          .setInputFiles({ name: "a", mimeType: "text/plain", buffer });
        await ann.sees(LABEL, ann.dialog);
        await ann.checks("label");
        await ann.confirm("Save");
        assert((await cluster.get("/a"))?.value.equals(buffer));
        await ann.page.close();
      },
    );
  },
);

scene("single sign-on returns to the proxy's path, also without TLS", ({ cluster, enter }) =>
  behind(cluster, `location /tools/datum/ { ${PASS} }`, async (site) => {
    const ann = await enter();
    const place = `${site}/tools/datum/console/#/keys?key=/a`;
    await cluster.put("/a", "small");
    await ann.page.goto(place);
    await provider.logIn(ann.page, "ann");
    assert.equal(ann.page.url(), place);
    await seesChanges(ann, cluster);
    await ann.page.close();
  }),
);

scene("a certificate with a common name gets advice", async ({ cluster, enter }) => {
  const location = `location / { proxy_pass ${withTls(cluster.members[0].url)};
    proxy_ssl_certificate ${home}/certificate; proxy_ssl_certificate_key ${home}/key; }`;
  await behind(cluster, location, async (site) => {
    const ann = await enter();
    await ann.page.goto(`${site}/console/`);
    await ann.sees("a certificate without one");
    await ann.expectsFailed(/400.*session/);
  });
});
