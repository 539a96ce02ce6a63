// SPDX-License-Identifier: Apache-2.0
//
// The applications that say which revision they have accepted or refused.

import { type ReactNode } from "react";
import { type Application, type MemberApplications } from "../../api/reports";
import { Badge, Table } from "../../components/basics";
import { nameOf } from "../../components/members";
import { visible } from "../../data/bytes";
import { t } from "../../language/translate";

const ROWS_MAX = 1000;

function Verdict({
  application,
  revision,
}: {
  application: Application;
  revision?: string;
}): ReactNode {
  const { accepted_revision = "0", refused_revision, refusal = "" } = application.report;
  if (refused_revision) {
    return (
      <>
        <Badge tone="bad">{t("Refused revision {revision}", { revision: refused_revision })}</Badge>
        <small>
          {application.is_partial
            ? t("The reason may quote keys that you may not read.")
            : visible(refusal.replace(/\s+/g, " "))}
        </small>
      </>
    );
  }
  // The revision of a deletion is not known here.
  if (!revision) return null;
  return BigInt(accepted_revision) < BigInt(revision) ? (
    <Badge tone="warn">{t("Behind")}</Badge>
  ) : (
    <Badge tone="good">{t("Accepted")}</Badge>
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
            </td>
          </tr>
        ))}
      </Table>
    </>
  );
}
