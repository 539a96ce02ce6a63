// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo } from "react";
import { useArchive } from "../../api/archive";
import { readLease } from "../../api/keys";
import { type Health, type MemberHealth, readHealth } from "../../api/reports";
import { useSession } from "../../api/session";
import { Badge, Card, Fact, Meter, Page } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { Silent, nameOf } from "../../components/members";
import { fromBase64, shown } from "../../data/bytes";
import { count, dateAndTime, duration, hexId, relative, size } from "../../language/format";
import { t } from "../../language/translate";
import { linkTo } from "../../route";
import { Alarms, EXPIRES_SOON_MS } from "./alarms";
import { ArchiveCard } from "./archive";
import { Chart } from "./chart";
import { loadOf } from "./load";

const POLL_MS = 5000;
const LEASES_SHOWN = 8;

interface Props {
  members: MemberHealth[];
  now: number;
}

function Charts({ members, now }: Props): ReactNode {
  const { times, reads, writes, p50, p99 } = useMemo(() => loadOf(members, now), [members, now]);
  const early = times.length < 2 && (
    <p className="muted">
      {t("Members take a sample every ten seconds. The first ones come soon.")}
    </p>
  );
  const span = <small>{t("last hour")}</small>;
  return (
    <>
      <Card title={t("Requests a second")} actions={span}>
        {early || <Chart first={t("Reads")} second={t("Writes")} data={[times, reads, writes]} />}
      </Card>
      <Card title={t("Latency of the slowest member, in ms")} actions={span}>
        {early || <Chart first={t("Median")} second="p99" data={[times, p50, p99]} />}
      </Card>
    </>
  );
}

function Prefixes({ prefixes = [] }: Health): ReactNode {
  return (
    <Card title={t("Largest prefixes")} actions={<small>{t("estimated")}</small>}>
      {prefixes.length === 0 && <p className="muted">{t("No key has a slash in its name.")}</p>}
      <dl className="pairs bars">
        {prefixes.map(({ prefix, bytes, keys }) => (
          <div key={prefix}>
            <dt>
              <a className="key" href={linkTo("history", { prefix: fromBase64(prefix) })}>
                {shown(fromBase64(prefix))}
              </a>
            </dt>
            <dd>
              <small>{t("keys: {count}", { count: count(keys) })}</small> {size(bytes)}
              <Meter used={Number(bytes ?? 0)} of={Number(prefixes[0]?.bytes ?? 0)} />
            </dd>
          </div>
        ))}
      </dl>
    </Card>
  );
}

function Leases({ leases = [], lease_count }: Health): ReactNode {
  const ids = leases.slice(0, LEASES_SHOWN);
  // Only a leader knows the time that is left, so this may fail while the rest of the page works.
  const { data } = useQuery({
    queryKey: ["leases", ids],
    queryFn: async () => {
      const all = [];
      for (const id of ids) all.push(await readLease(id));
      return all;
    },
    refetchInterval: POLL_MS,
    gcTime: 0,
    enabled: useSession().mode === "inCharge",
  });
  const more = Number(lease_count ?? 0) - ids.length;
  return (
    <Card title={t("Leases")} actions={<Badge>{count(lease_count)}</Badge>}>
      {ids.length === 0 && <p className="muted">{t("No client holds a lease.")}</p>}
      <dl className="pairs">
        {ids.map((id, index) => {
          const { secondsLeft = -1, secondsGranted = 0 } = data?.[index] ?? {};
          return (
            <Fact key={id} name={hexId(id)}>
              {secondsLeft < 0
                ? "–"
                : t("{left} of {granted} left", {
                    left: duration(secondsLeft),
                    granted: duration(secondsGranted),
                  })}
              <Meter used={Math.max(0, secondsLeft)} of={secondsGranted} />
            </Fact>
          );
        })}
      </dl>
      {more > 0 && <p className="muted">{t("{count} more are not listed.", { count: more })}</p>}
    </Card>
  );
}

function Backups({ members, now }: Props): ReactNode {
  const saving = members.flatMap(({ source, backups }) =>
    backups ? [{ source, ...backups }] : [],
  );
  // An archive has backups of its own, so none are missing.
  const hasArchive = useArchive().data?.role !== undefined;
  if (saving.length === 0 && hasArchive) return null;
  return (
    <Card title={t("Last backup")}>
      {saving.length === 0 && (
        <p className="muted">{t("No member makes backups. Start one with --backup-dir.")}</p>
      )}
      <dl className="pairs">
        {saving.map(({ source, last_success_at_ms: at, interval_ms, failures }) => (
          <Fact key={source.id} name={nameOf(source)}>
            {failures && (
              <Badge tone="warn">{t("failed: {count}", { count: count(failures) })}</Badge>
            )}
            <small>{t("interval: {time}", { time: duration(Number(interval_ms) / 1000) })}</small>
            {at ? dateAndTime(Number(at)) : t("none yet")}
            {at && <Badge>{relative(Number(at), now)}</Badge>}
          </Fact>
        ))}
      </dl>
    </Card>
  );
}

function Certificates({ members, now }: Props): ReactNode {
  const all = members
    .flatMap(({ source, certificates = [] }) =>
      certificates.map(({ flag, expires_at_ms }) => ({
        name: `${nameOf(source)} ${flag}`,
        at: Number(expires_at_ms ?? 0),
      })),
    )
    .sort((left, right) => left.at - right.at);
  return (
    <Card title={t("Certificates expire")}>
      {all.length === 0 && <p className="muted">{t("No member uses TLS.")}</p>}
      <dl className="pairs">
        {all.map(({ name, at }, index) => (
          <Fact key={index} name={name}>
            {dateAndTime(at)}
            <Badge tone={at < now + EXPIRES_SOON_MS ? "warn" : "plain"}>{relative(at, now)}</Badge>
          </Fact>
        ))}
      </dl>
    </Card>
  );
}

export default function HealthView(): ReactNode {
  const query = useQuery({ queryKey: ["health"], queryFn: readHealth, refetchInterval: POLL_MS });
  const now = query.dataUpdatedAt;
  return (
    <Page title={t("Health")} about={t("What needs attention, and how the cluster is used.")}>
      <Loaded query={query}>
        {({ members = [], ...health }) => (
          <>
            <Silent members={members} />
            <Alarms health={{ ...health, members }} now={now} />
            <div className="columns">
              <Charts members={members} now={now} />
              <Prefixes {...health} />
              <Leases {...health} />
              <Backups members={members} now={now} />
              <ArchiveCard />
              <Certificates members={members} now={now} />
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}
