// SPDX-License-Identifier: Apache-2.0
//
// What needs an operator, and what to do.

import { type ReactNode } from "react";
import { useArchive } from "../../api/archive";
import { type Health, type MemberHealth } from "../../api/reports";
import { Notice } from "../../components/basics";
import { nameById, nameOf } from "../../components/members";
import { relative } from "../../language/format";
import { t } from "../../language/translate";
import { type Finding } from "../cluster/diagnosis";
import { ofArchive } from "./archive";

export const EXPIRES_SOON_MS = 30 * 86_400_000;
const QUOTA_SHARE = 0.8;

function ofAlarm(type: string, name: string): Finding {
  if (type === "NOSPACE") {
    return {
      tone: "bad",
      title: t("NOSPACE on {name}: the cluster refuses puts", { name }),
      advice: t(
        "The quota or the disk is full. Remove history with “datumctl compaction REVISION”, delete keys, or free the disk. Then run “datumctl alarm disarm”.",
      ),
    };
  }
  return {
    tone: "bad",
    title: t("{type} on {name}", { type, name }),
    advice: t(
      "Read that member's log, and see “Repair” in the manual. Then run “datumctl alarm disarm”.",
    ),
  };
}

function* ofMember(member: MemberHealth, now: number): Generator<Finding> {
  const name = nameOf(member.source);
  for (const { flag, expires_at_ms } of member.certificates ?? []) {
    const at = Number(expires_at_ms ?? 0);
    if (at > now + EXPIRES_SOON_MS) continue;
    const values = { name, flag, when: relative(at, now) };
    yield {
      tone: at < now ? "bad" : "warn",
      title:
        at < now
          ? t("The certificate {flag} of {name} has expired", values)
          : t("The certificate {flag} of {name} expires {when}", values),
      advice: t("Replace its files. The member reads them again without a restart."),
    };
  }
  const { interval_ms, last_success_at_ms, failures } = member.backups ?? {};
  const isOld = last_success_at_ms
    ? now - Number(last_success_at_ms) > 2 * Number(interval_ms)
    : Boolean(failures);
  if (isOld) {
    yield {
      tone: "warn",
      title: t("The backup of {name} is overdue", { name }),
      advice: t("Its log names the cause. Check the space and the rights of --backup-dir."),
    };
  }
}

export function Alarms({ health, now }: { health: Health; now: number }): ReactNode {
  const members = health.members ?? [];
  const { data: archive } = useArchive();
  const findings = [
    ...(health.alarms ?? []).map(({ type, member_id }) =>
      ofAlarm(type, nameById(members, member_id)),
    ),
    ...members.flatMap((member) => [...ofMember(member, now)]),
    ...ofArchive(archive),
  ];
  const share = Math.max(
    ...members.map((one) => Number(one.size_bytes ?? 0) / Number(one.quota_bytes ?? Infinity)),
  );
  if (share > QUOTA_SHARE) {
    findings.push({
      tone: "warn",
      title: t("{percent}% of the quota is in use", { percent: Math.round(100 * share) }),
      advice: t(
        "Remove history with “datumctl compaction REVISION”, delete keys, or raise --quota-backend-bytes.",
      ),
    });
  }
  const silent = members.filter(({ source }) => source.outcome === "UNREACHABLE").length;
  if (2 * silent >= members.length) {
    findings.unshift({
      tone: "bad",
      title: t("Too few members answer"),
      advice: t("The view Cluster says whether there is a quorum, and what to do."),
    });
  }
  if (findings.length + silent === 0) return <Notice tone="good" title={t("No alarms")} />;
  return findings.map(({ tone, title, advice }, index) => (
    <Notice key={index} tone={tone} title={title}>
      {advice}
    </Notice>
  ));
}
