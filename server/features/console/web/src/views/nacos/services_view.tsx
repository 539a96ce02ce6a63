// SPDX-License-Identifier: Apache-2.0
//
// Nacos's services by namespace and group, each with its instances and subscribers.

import { useQuery } from "@tanstack/react-query";
import { Waypoints } from "lucide-react";
import { type ReactNode } from "react";
import { rowsOf } from "../../api/keys";
import { useLiveKeys } from "../../api/live";
import { readWatchers } from "../../api/reports";
import { useSession } from "../../api/session";
import { Card, Empty, Page, Table } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { Silent, nameOf } from "../../components/members";
import { type Bytes, shown, slice, visible } from "../../data/bytes";
import { t } from "../../language/translate";
import { goTo, linkTo, useRoute } from "../../route";
import { useFolder } from "../keys/tree";
import { More, Names, usual } from "./choices";
import { Instances } from "./instances";

const SERVICES = "/nacos/service/";
const POLL_MS = 2000;

function prefixOf(...names: string[]): Bytes {
  return (SERVICES + names.map((name) => `${name}/`).join("")) as Bytes;
}

function useNames(prefix: Bytes): [Bytes[], ReturnType<typeof useFolder>] {
  const query = useFolder(prefix, "/");
  const folders = rowsOf(query).filter((row) => row.isFolder);
  return [folders.map(({ key }) => slice(key, prefix.length, -1)), query];
}

function shownService(name: Bytes): string {
  return shown(name.replaceAll("@@2F", "/") as Bytes);
}

function Subscribers({ service }: { service: Bytes }): ReactNode {
  const query = useQuery({
    queryKey: ["subscribers", service],
    queryFn: () => readWatchers(service),
    refetchInterval: POLL_MS,
    gcTime: 0,
  });
  return (
    <Loaded query={query}>
      {(members) => {
        const all = members.flatMap(({ source, watchers = [] }) =>
          watchers.map((watcher) => ({ source, watcher })),
        );
        const unlisted = members.reduce((sum, { count }) => sum + Number(count ?? 0), -all.length);
        return (
          <>
            <Silent members={members} />
            <p className="muted">
              {t("Clients that poll by HTTP do not appear here.")}{" "}
              {unlisted > 0 && t("{count} more are not listed.", { count: unlisted })}
            </p>
            <Table label={t("Subscribers")} columns={[t("Client"), t("User"), t("Member")]}>
              {all
                .filter(({ watcher }) => watcher.nacos_md5 !== undefined)
                .map(({ source, watcher }, index) => (
                  <tr key={index}>
                    <td>
                      <span className="mono">{watcher.client}</span>
                      <small>{visible(watcher.user_agent ?? "")}</small>
                    </td>
                    <td>{visible(watcher.user ?? "–")}</td>
                    <td data-label={t("Member")}>{nameOf(source)}</td>
                  </tr>
                ))}
            </Table>
          </>
        );
      }}
    </Loaded>
  );
}

function Services({ path }: { path: Bytes[] }): ReactNode {
  const [namespaces, namespacesQuery] = useNames(prefixOf());
  const namespace = path[0] || (usual(namespaces, "public") ?? ("public" as Bytes));
  const [groups, groupsQuery] = useNames(prefixOf(namespace));
  const group = path[1] || (usual(groups, "DEFAULT_GROUP") ?? ("DEFAULT_GROUP" as Bytes));
  const [services, query] = useNames(prefixOf(namespace, group));
  return (
    <Page title={t("Services")} about={t("What Nacos's clients have registered.")}>
      <div className="toolbar">
        <Names
          label={t("Namespace")}
          names={namespaces}
          value={namespace}
          onChange={(name) => goTo("services", { prefix: prefixOf(name) })}
        />
        <More query={namespacesQuery} />
        <Names
          label={t("Group")}
          names={groups}
          value={group}
          onChange={(name) => goTo("services", { prefix: prefixOf(namespace, name) })}
        />
        <More query={groupsQuery} />
      </div>
      <Loaded query={query}>
        {() =>
          services.length === 0 ? (
            <Empty icon={Waypoints} title={t("No services in this group")} />
          ) : (
            <Table label={t("Services")} columns={[t("Service")]}>
              {services.map((name) => (
                <tr key={name}>
                  <td>
                    <a
                      className="key"
                      href={linkTo("services", { prefix: prefixOf(namespace, group, name) })}
                    >
                      {shownService(name)}
                    </a>
                  </td>
                </tr>
              ))}
            </Table>
          )
        }
      </Loaded>
      <More query={query} />
    </Page>
  );
}

export function ServicesView(): ReactNode {
  useLiveKeys(useSession().readable);
  const path = (useRoute().prefix?.slice(SERVICES.length).split("/") ?? []) as Bytes[];
  const [namespace, group, name] = path;
  if (!namespace || !group || !name) return <Services path={path} />;
  const service = prefixOf(namespace, group, name);
  return (
    <Page
      title={shownService(name)}
      about={
        <a href={linkTo("services", { prefix: prefixOf(namespace, group) })}>
          {shown(namespace)} / {shown(group)}
        </a>
      }
    >
      <Card title={t("Instances")}>
        <Instances service={service} />
      </Card>
      <Card title={t("Subscribers")}>
        <Subscribers service={service} />
      </Card>
    </Page>
  );
}
