// SPDX-License-Identifier: Apache-2.0

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { type Cluster, program } from "./cluster";

/** Its logins are kept with the cluster. */
export function datumctl(cluster: Cluster, ...words: string[]) {
  const env = { XDG_CONFIG_HOME: cluster.directory };
  const endpoints = words[0].startsWith("--endpoints")
    ? []
    : [`--endpoints=${cluster.members[0].url}`];
  return promisify(execFile)(
    program("DATUMCTL"),
    [...endpoints, "--command-timeout=60s", ...words],
    { env },
  );
}
