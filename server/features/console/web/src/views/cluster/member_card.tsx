// SPDX-License-Identifier: Apache-2.0

import { type ReactNode, useEffect, useState } from "react";
import { type ClusterMember, type MemberReport, type RaftState } from "../../api/reports";
import { Badge, Fact, Meter, type Tone } from "../../components/basics";
import { nameById, nameOf } from "../../components/members";
import { visible } from "../../data/bytes";
import { duration, hexId, size } from "../../language/format";
import { type Phrase, t } from "../../language/translate";

const TICK_MS = 130;

const ROLES: Record<NonNullable<RaftState["role"]> | "FOLLOWER", [Phrase, Tone]> = {
  FOLLOWER: ["Follower", "info"],
  PRE_CANDIDATE: ["Pre-candidate", "warn"],
  CANDIDATE: ["Candidate", "warn"],
  LEADER: ["Leader", "good"],
};

export function roleOf(state: RaftState | undefined): [Phrase, Tone] {
  return state ? ROLES[state.role ?? "FOLLOWER"] : ["No answer", "bad"];
}

/** The clock that runs on this member. Between two reports, heartbeats are taken to be on time. */
function Clock({
  report,
  readAt,
  runs,
}: {
  report: MemberReport;
  readAt: number;
  runs: boolean;
}): ReactNode {
  const [now, setNow] = useState(readAt);
  useEffect(() => {
    if (!runs || window.matchMedia("(prefers-reduced-motion: reduce)").matches) return;
    const timer = setInterval(() => setNow(Date.now()), TICK_MS);
    return () => clearInterval(timer);
  }, [runs]);
  const leads = report.role === "LEADER";
  const reported = Number((leads ? report.heartbeat_due_ms : report.leader_due_ms) ?? 0);
  const whole = Number((leads ? report.heartbeat_due_ms_max : report.leader_due_ms_max) ?? 1);
  const beat = Number(report.heartbeat_due_ms_max ?? 0);
  const passed = Math.max(0, now - readAt);
  const sinceBeat = report.leader && beat > 0 ? passed % beat : passed;
  const left = leads ? (reported - sinceBeat + whole) % whole : Math.max(0, reported - sinceBeat);
  const name = leads ? t("Heartbeat due") : t("Leader due");
  return (
    <div className="clock" role="timer" aria-label={name}>
      <svg viewBox="0 0 40 40" aria-hidden>
        <circle cx="20" cy="20" r="16" />
        <circle
          cx="20"
          cy="20"
          r="16"
          pathLength="1"
          strokeDasharray={`${Math.min(1, left / whole)} 1`}
        />
      </svg>
      <div>
        <small>{name}</small>
        <strong>{reported > 0 ? `${Math.round(left)} ms` : "–"}</strong>
      </div>
    </div>
  );
}

function Use({
  name,
  used = "0",
  of = "0",
}: {
  name: string;
  used?: string;
  of?: string;
}): ReactNode {
  return (
    <Fact name={name}>
      {size(used)} / {size(of)}
      <Meter warns used={Number(used)} of={Number(of)} />
    </Fact>
  );
}

export function MemberCard(props: {
  member: ClusterMember;
  members: ClusterMember[];
  servesPage: boolean;
  readAt: number;
  isCurrent: boolean;
}): ReactNode {
  const { source, report, is_learner, peer_urls = [], client_urls = [] } = props.member;
  const [role, tone]: [Phrase, Tone] =
    source.outcome === "TOO_OLD" ? ["Older release", "plain"] : roleOf(report);
  return (
    <section className={`card member tone-${tone}`} aria-label={nameOf(source)}>
      <header className="heading">
        <div>
          <h2>{nameOf(source)}</h2>
          <small>
            <span className="mono">{hexId(source.id)}</span>
            {props.servesPage && ` · ${t("this page")}`}
          </small>
        </div>
        <Badge tone={tone}>{is_learner && report ? t("Learner") : t(role)}</Badge>
      </header>
      {report && (
        <>
          <div className="vitals">
            <Clock report={report} readAt={props.readAt} runs={props.isCurrent} />
            <dl className="figures">
              <Fact name={t("Term")}>{report.term ?? "0"}</Fact>
              <Fact name="votedFor">{nameById(props.members, report.voted_for)}</Fact>
            </dl>
          </div>
          <dl className="figures log">
            <Fact name={t("Last index")}>{report.last_index ?? "0"}</Fact>
            <Fact name={t("Committed")}>{report.commit_index ?? "0"}</Fact>
            <Fact name={t("Applied")}>{report.applied_index ?? "0"}</Fact>
          </dl>
        </>
      )}
      <dl className="pairs">
        {report && (
          <>
            <Use name={t("Quota")} used={report.size_bytes} of={report.quota_bytes} />
            <Use name={t("Memory")} used={report.memory_bytes} of={report.memory_bytes_max} />
            <Fact name={t("Free disk")}>{size(report.disk_free_bytes)}</Fact>
            <Fact name={t("Release")}>{visible(report.version ?? "")}</Fact>
            <Fact name={t("Uptime")}>
              {duration(Math.round(Number(report.uptime_ms ?? 0) / 1000))}
            </Fact>
          </>
        )}
        <Fact name={t("Client URL")}>{visible(client_urls.join(" ")) || "–"}</Fact>
        {!report && <Fact name={t("Peer URL")}>{visible(peer_urls.join(" "))}</Fact>}
      </dl>
    </section>
  );
}
