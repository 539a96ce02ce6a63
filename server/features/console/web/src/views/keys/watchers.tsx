// SPDX-License-Identifier: Apache-2.0
//
// Lists the applications and other watchers of a key on all members.

import { useQuery } from "@tanstack/react-query";
import { RadioTower } from "lucide-react";
import { type ReactNode } from "react";
import { fromWire } from "../../api/call";
import { type Datum } from "../../api/keys";
import {
  type MemberApplications,
  type MemberWatchers,
  type Watcher,
  readApplications,
  readWatchers,
} from "../../api/reports";
import { Badge, Empty, Table } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { Silent, nameOf } from "../../components/members";
import { type Bytes, visible } from "../../data/bytes";
import { shownRange } from "../../data/range";
import { t } from "../../language/translate";
import { Applications, POLL_MS } from "./applications";

/** Each open console watches its user's keys, and would hide the applications. */
function isBrowser(watcher: Watcher): boolean {
  return watcher.nacos_md5 === undefined && Boolean(watcher.user_agent?.startsWith("Mozilla/"));
}

function Listing({
  members,
  reports,
  revision,
}: {
  members: MemberWatchers[];
  reports: MemberApplications[];
  revision?: string;
}): ReactNode {
  const all = members.flatMap(({ source, watchers = [] }) =>
    watchers.map((watcher) => ({ source, watcher })),
  );
  // An application watches and reports on one connection.
  const reporting = new Set(
    reports.flatMap(({ id, applications = [] }) =>
      applications.map(({ client }) => `${id} ${client}`),
    ),
  );
  const rows = all.filter(
    ({ source, watcher }) =>
      !isBrowser(watcher) && !reporting.has(`${source.id} ${watcher.client}`),
  );
  const isBehind = ({ sent_revision = "0" }: Watcher): boolean =>
    BigInt(sent_revision) < BigInt(revision ?? 0);
  const behind = rows.filter(({ watcher }) => isBehind(watcher)).length;
  const unlisted = members.reduce((sum, { count }) => sum + Number(count ?? 0), -all.length);
  return (
    <>
      <Silent members={members} />
      <Applications members={reports} revision={revision} />
      {rows.length === 0 ? (
        reporting.size === 0 && (
          <Empty
            icon={RadioTower}
            title={t("No client watches this key")}
            text={t("Clients that only read it do not appear here, nor do browsers.")}
          />
        )
      ) : (
        <>
          <p className="muted">
            {t("Watches: {all}. Behind: {behind}. Browsers are left out.", {
              all: rows.length,
              behind,
            })}{" "}
            {unlisted > 0 && t("{count} more are not listed.", { count: unlisted })}
          </p>
          <Table
            label={t("Who has it")}
            columns={[t("Client"), t("User"), t("Member"), t("Watches"), t("Sent up to revision")]}
          >
            {rows.map(({ source, watcher }, index) => (
              <tr key={index}>
                <td>
                  <span className="mono">{watcher.client}</span>
                  <small>{visible(watcher.user_agent ?? "")}</small>
                  {watcher.nacos_md5 !== undefined && (
                    <small className="mono">Nacos {watcher.nacos_md5}</small>
                  )}
                </td>
                <td>{visible(watcher.user ?? "–")}</td>
                <td data-label={t("Member")}>{nameOf(source)}</td>
                <td className="key">
                  {watcher.range ? shownRange(fromWire(watcher.range)) : t("a wider range")}
                </td>
                <td className="tight" data-label={t("Sent up to revision")}>
                  <span className="mono">{watcher.sent_revision ?? "0"}</span>{" "}
                  {revision &&
                    (isBehind(watcher) ? (
                      <Badge tone="warn">{t("Behind")}</Badge>
                    ) : (
                      <Badge>{t("Sent")}</Badge>
                    ))}
                </td>
              </tr>
            ))}
          </Table>
        </>
      )}
    </>
  );
}

export function Watchers({ name, datum }: { name: Bytes; datum: Datum | null }): ReactNode {
  const query = useQuery({
    queryKey: ["keys", "watchers", name],
    queryFn: () => Promise.all([readWatchers(name), readApplications(name)]),
    refetchInterval: POLL_MS,
    gcTime: 0,
  });
  return (
    <Loaded query={query}>
      {([members, reports]) => (
        <Listing reports={reports} members={members} revision={datum?.revision} />
      )}
    </Loaded>
  );
}
