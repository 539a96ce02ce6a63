// SPDX-License-Identifier: Apache-2.0
//
// The applications that say which revision they have accepted or refused.

import { useQuery } from "@tanstack/react-query";
import { type ReactNode } from "react";
import { type Application, type MemberApplications, readApplications } from "../../api/reports";
import { Badge, Notice, Table } from "../../components/basics";
import { nameOf } from "../../components/members";
import { type Bytes, visible } from "../../data/bytes";
import { t } from "../../language/translate";
import { linkTo } from "../../route";

const ROWS_MAX = 1000;
export const POLL_MS = 2000;

type Reason = "refusal" | "trial_failure" | "needs_restart";

function reasonOf({ report, is_partial }: Partial<Application>, field: Reason): string {
  return is_partial
    ? t("The reason may quote keys that you may not read.")
    : visible((report?.[field] ?? "").replace(/\s+/g, " "));
}

/** Names an application, with its own words. */
export function Quote(props: { application: Partial<Application>; field?: Reason }): ReactNode {
  const { report, client, user } = props.application;
  return (
    <p className="quote">
      {visible([report?.name, client, user].filter(Boolean).join(" · "))}
      {props.field && <code className="cause">{reasonOf(props.application, props.field)}</code>}
    </p>
  );
}

function Trial({ report: { rollout, tried_ms } }: Application): ReactNode {
  if (!rollout || !tried_ms) return null;
  return (
    <small>
      <a href={linkTo("review", { proposal: rollout })}>
        {t("Tries proposal {id}", { id: rollout })}
      </a>
    </small>
  );
}

function Verdict({
  application,
  revision,
}: {
  application: Application;
  revision?: string;
}): ReactNode {
  const { accepted_revision = "0", refused_revision, needs_restart } = application.report;
  if (refused_revision) {
    return (
      <>
        <Badge tone="bad">{t("Refused revision {revision}", { revision: refused_revision })}</Badge>
        <small>{reasonOf(application, "refusal")}</small>
      </>
    );
  }
  // The revision of a deletion is not known here.
  if (revision && BigInt(accepted_revision) < BigInt(revision))
    return <Badge tone="warn">{t("Behind")}</Badge>;
  if (!needs_restart) return revision && <Badge tone="good">{t("Accepted")}</Badge>;
  return (
    <>
      <Badge tone="warn">{t("Needs a restart")}</Badge>
      <small>{visible(needs_restart)}</small>
    </>
  );
}

/** Says by itself that an application does not use the key's prefix as it is stored. */
export function Objections({ name }: { name: Bytes }): ReactNode {
  const { data: members = [] } = useQuery({
    queryKey: ["keys", "applications", name],
    queryFn: () => readApplications(name),
    refetchInterval: POLL_MS,
    gcTime: 0,
  });
  const all = members.flatMap(({ applications = [] }) => applications);
  const refusing = all.filter(({ report }) => report.refused_revision);
  const waiting = all.filter(({ report }) => report.needs_restart);
  const [first] = [...refusing, ...waiting];
  if (!first) return null;
  const title =
    refusing.length > 0
      ? t("Applications that refuse the stored values: {count}", { count: refusing.length })
      : t("Applications that need a restart: {count}", { count: waiting.length });
  return (
    <Notice tone={refusing.length > 0 ? "bad" : "warn"} title={title}>
      <div className="row">
        {visible(first.report.name ?? "")} <Verdict application={first} />
      </div>
    </Notice>
  );
}

export function Applications(props: {
  members: MemberApplications[];
  revision?: string;
}): ReactNode {
  const all = props.members.flatMap((member) =>
    (member.applications ?? []).map((application) => ({ member, application })),
  );
  if (all.length === 0) return null;
  const refusing = all.filter(({ application }) => application.report.refused_revision);
  const rows = [...new Set([...refusing, ...all])].slice(0, ROWS_MAX);
  const count = props.members.reduce(
    (sum, { left_out }) => sum + Number(left_out ?? 0),
    all.length,
  );
  return (
    <>
      <p className="muted">
        {t("Applications: {all}. Refusing: {refusing}.", { all: count, refusing: refusing.length })}{" "}
        {count > rows.length && t("{count} more are not listed.", { count: count - rows.length })}
      </p>
      <Table
        label={t("Applications")}
        columns={[t("Client"), t("User"), t("Member"), t("Accepted"), t("State")]}
      >
        {rows.map(({ member, application }, index) => (
          <tr key={index}>
            <td>
              {visible(application.report.name ?? "")}
              <small className="mono">{application.client}</small>
            </td>
            <td>{visible(application.user ?? "–")}</td>
            <td data-label={t("Member")}>{nameOf(member)}</td>
            <td className="mono" data-label={t("Accepted")}>
              {application.report.accepted_revision ?? "–"}
            </td>
            <td className="message">
              <Verdict application={application} revision={props.revision} />
              <Trial {...application} />
            </td>
          </tr>
        ))}
      </Table>
    </>
  );
}
