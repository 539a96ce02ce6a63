// SPDX-License-Identifier: Apache-2.0
//
// Runs the commands of tests/go/nacos/clients with npm's nacos, which uses HTTP.

const readline = require("node:readline");
const { NacosConfigClient, NacosNamingClient } = require("nacos");

const group = "DEFAULT_GROUP";
const cacheDir = `${process.cwd()}/cache`;
const client = new NacosConfigClient({
  serverAddr: process.env.NACOS_SERVERS.split(","),
  username: process.env.NACOS_USER,
  password: process.env.NACOS_PASSWORD,
  cacheDir,
});
// Without a server the client would return its snapshot, and it has no switch for that.
require("nacos-config").Snapshot.prototype.get = async () => null;
client.on("error", (error) => console.error(error.message));

function say(kind, text) {
  console.log(`${kind}\t${Buffer.from(text ?? "").toString("hex")}`);
}

let namingClient;
async function naming() {
  namingClient ??= new NacosNamingClient({
    serverList: process.env.NACOS_SERVERS.split(","),
    username: process.env.NACOS_USER,
    password: process.env.NACOS_PASSWORD,
    namespace: "public",
    logger: new console.Console(process.stderr),
  });
  await namingClient.ready();
  return namingClient;
}

function sayInstances(hosts) {
  const addresses = hosts.map((host) => host.ip);
  say("instances", addresses.sort().join(" "));
}

async function run(verb, dataId, content) {
  switch (verb) {
    case "get":
      return client.getConfig(dataId, group);
    case "publish":
      return String(await client.publishSingle(dataId, group, content));
    case "remove":
      return String(await client.remove(dataId, group));
    case "listen":
      client.subscribe({ dataId, group }, (text) => say("heard", text));
      return "true";
    case "join":
      await (await naming()).registerInstance(dataId, { ip: content, port: 80 });
      return "true";
    case "leave":
      await (await naming()).deregisterInstance(dataId, { ip: content, port: 80 });
      return "true";
    case "subscribe":
      (await naming()).subscribe(dataId, sayInstances);
      return "true";
    default:
      throw new Error(`unknown command ${verb}`);
  }
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const words = line.split("\t").map((word) => Buffer.from(word, "hex").toString());
    try {
      say("ok", await run(...words));
    } catch (error) {
      say("error", error.message);
    }
  }
  process.exit(0);
}

main();
