// SPDX-License-Identifier: Apache-2.0
//
// The view Services, with one client by gRPC and one by HTTP.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { scenesOn } from "./browser";

const scene = scenesOn({
  flags: ({ url }) => [`--nacos-listen-urls=${url.replace(":23", ":88")}`],
});

/** A field of protobuf with less than 16 KiB. */
function field(number: number, bytes: Buffer): Buffer {
  return Buffer.concat([
    Buffer.from([number * 8 + 2, bytes.length | 128, bytes.length >> 7]),
    bytes,
  ]);
}

function send(
  client: ClientHttp2Session,
  path: string,
  type: string,
  body: object,
): ClientHttp2Stream {
  const frame = Buffer.concat([
    Buffer.alloc(5),
    field(2, field(3, Buffer.from(type))),
    field(3, field(2, Buffer.from(JSON.stringify(body)))),
  ]);
  frame.writeUInt32BE(frame.length - 5, 1);
  const stream = client.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  stream.resume().write(frame);
  return stream;
}

scene(
  "an operator sees a service, and takes an instance out of rotation",
  async ({ cluster, enter }) => {
    const { url } = cluster.members[1];
    const instances = `${url.replace(":23", ":88")}/nacos/v1/ns/instance`;
    const serviceName = "shop/orders";
    const listed = async (): Promise<string[]> => {
      const { hosts } = (await (
        await fetch(`${instances}/list?serviceName=${serviceName}`)
      ).json()) as { hosts: { ip: string; weight: number }[] };
      return hosts.map(({ ip, weight }) => `${ip} ${weight}`);
    };
    const ann = await enter();
    await ann.visit("services");
    await ann.sees("No services in this group");
    const client = connect(url.replace(":23", ":98"));
    const call = (type: string, body: object): Promise<unknown> =>
      once(send(client, "/Request/request", type, { serviceName, ...body }).end(), "close");
    send(client, "/BiRequestStream/requestBiStream", "ConnectionSetupRequest", {
      clientVersion: "checkout/2.5",
    });
    const checks = setInterval(() => void call("HealthCheckRequest", {}), 2000);
    try {
      await call("SubscribeServiceRequest", { subscribe: true });
      await call("InstanceRequest", {
        type: "registerInstance",
        instance: { ip: "10.0.0.1", port: 80, metadata: { zone: "<b>north</b>" } },
      });
      await fetch(
        `${instances}?serviceName=${serviceName}&ip=10.0.0.2&port=80&healthy=false&metadata=preserved.ip.delete.timeout=900000`,
        { method: "POST" },
      );
      await ann.find("link", serviceName).click();
      await ann.row(/10.0.0.2:80.*beats.*Unhealthy/).waitFor();
      await ann.row(/checkout\/2.5.*n2/).waitFor();
      const first = ann.row(/10.0.0.1:80.*Healthy.*zone=<b>north/);
      const press = (name: string): Promise<void> => first.getByRole("button", { name }).click();

      await press("Take out of rotation");
      await ann.sees("No other instance takes calls.");
      await ann.confirm("Take out of rotation");
      await ann.sees("Instances: 2. Taking calls: 0.");
      assert.deepEqual(await listed(), ["10.0.0.2 1"]);
      await ann.checks("service");
      await press("Set the weight");
      await ann.fill("Weight", "2.5");
      await ann.confirm("Save");
      await press("Put into rotation");
      await ann.confirm("Put into rotation");
      await ann.sees("Instances: 2. Taking calls: 1.");
      assert.deepEqual(await listed(), ["10.0.0.1 2.5", "10.0.0.2 1"]);
    } finally {
      clearInterval(checks);
      client.destroy();
    }
    await ann.sees("Instances: 1. Taking calls: 0.");
  },
);
