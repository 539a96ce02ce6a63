// SPDX-License-Identifier: Apache-2.0
//
// A provider that cannot revoke a token, such as Entra ID and Dex.

import assert from "node:assert/strict";
import { scenesOn } from "./browser";
import { eventually } from "./cluster";
import { datumctl } from "./datumctl";
import { Provider } from "./provider";

const provider = await Provider.start({
  users: { ann: ["developers"] },
  roles: { developers: ["app"] },
  revokes: false,
});

const scene = scenesOn({ flags: provider.flags() }, async (cluster) => {
  await cluster.addUser("app", "/app/");
  await cluster.enableAuthentication();
});

scene("the console says that nothing was revoked", async ({ enter }) => {
  const ann = await enter();
  await ann.visit();
  await provider.logIn(ann.page, "ann");
  await ann.press("Log out");
  await ann.sees("The provider has not revoked your login");
});

scene("datumctl says that nothing was revoked", async ({ cluster, enter }) => {
  const login = datumctl(cluster, "login");
  let printed = "";
  login.child.stderr?.on("data", (text) => (printed += text));
  const ann = await enter();
  await ann.page.goto(await eventually(() => /Open (\S+)\n/.exec(printed)![1]));
  await ann.press("Confirm");
  await provider.identify(ann.page, "ann");
  await login;
  ann.forgives(/favicon/);
  assert.match((await datumctl(cluster, "logout")).stderr, /^Warning: .* offers no revocation/);
});
