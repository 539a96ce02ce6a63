// SPDX-License-Identifier: Apache-2.0
//
// Says in words how the cluster is, and what to do.

import { type ClusterMember } from "../../api/reports";
import { type Tone } from "../../components/basics";
import { nameOf, namesOf } from "../../components/members";
import { t } from "../../language/translate";

export interface Finding {
  tone: Tone;
  title: string;
  advice?: string;
}

// A member that keeps up is never so many entries behind for long.
const LAG_ENTRIES = 10_000n;

function termOf({ report }: ClusterMember): bigint {
  return BigInt(report?.term ?? 0);
}

/** A leader of an older term does not know yet that it was replaced. */
export function leaderOf(members: ClusterMember[]): ClusterMember | undefined {
  return members.find(
    (one) =>
      one.report?.role === "LEADER" && members.every((other) => termOf(other) <= termOf(one)),
  );
}

function aboutQuorum(members: ClusterMember[]): Finding {
  const voters = members.filter((one) => !one.is_learner);
  const needed = Math.floor(voters.length / 2) + 1;
  const absent = voters.filter(
    (one) => one.source.outcome === "UNREACHABLE" || one.report?.abstaining,
  );
  const numbers = {
    present: voters.length - absent.length,
    all: voters.length,
    needed,
    names: namesOf(absent),
  };
  if (numbers.present < needed) {
    return {
      tone: "bad",
      title: t("No quorum: {present} of {all} voters are here, and {needed} are needed", numbers),
      advice: t(
        "Writes and reads wait. Start {names} again, or mend the network. If they run, their console may show a working cluster. If they are lost for good, see “Emergencies” in the manual.",
        numbers,
      ),
    };
  }
  const leader = leaderOf(members);
  // A leader that is too old to report is still named by its followers.
  const named = members.find(
    ({ source }) =>
      source.outcome === "TOO_OLD" && members.some(({ report }) => report?.leader === source.id),
  );
  const source = (leader ?? named)?.source;
  if (!source) {
    return {
      tone: "warn",
      title: t("No leader: an election is under way"),
      advice: t(
        "Writes wait until a quorum has chosen one. That usually takes less than a second.",
      ),
    };
  }
  const title = t("{name} is the leader", { name: nameOf(source) });
  const spare = numbers.present - needed;
  return {
    tone: absent.length > 0 ? "warn" : "good",
    title,
    advice: `${t("{present} of {all} voters are here.", numbers)} ${spare > 0 ? t("The cluster can lose {spare} and go on.", { spare }) : t("If one fails now, writes stop.")}`,
  };
}

function aboutMember(
  member: ClusterMember,
  leader: ClusterMember | undefined,
): Finding | undefined {
  const { source, report } = member;
  const name = { name: nameOf(source) };
  if (source.outcome === "TOO_OLD")
    return { tone: "info", title: t("{name} runs an older release, which sends no reports", name) };
  if (!report) return undefined;
  if (report.state_is_lost) {
    return {
      tone: "warn",
      title: t("The state of {name} is damaged", name),
      advice: t("It gets a copy from the leader by itself. Check its disk."),
    };
  }
  if (report.abstaining) {
    return {
      tone: "warn",
      title: t("{name} abstains", name),
      advice: t("It has lost entries, and votes again when a leader has sent them."),
    };
  }
  const lag = BigInt(leader?.report?.commit_index ?? 0) - BigInt(report.applied_index ?? 0);
  if (lag <= LAG_ENTRIES) return undefined;
  return {
    tone: "info",
    title: t("{name} is {count} entries behind", { ...name, count: Number(lag) }),
  };
}

export function diagnose(members: ClusterMember[]): Finding[] {
  if (members.length === 0)
    return [{ tone: "warn", title: t("This member has not learned the members yet") }];
  const quorum = aboutQuorum(members);
  const findings = [quorum, ...members.flatMap((one) => aboutMember(one, leaderOf(members)) ?? [])];
  const silent = members.filter(({ source }) => source.outcome === "UNREACHABLE");
  // The finding about a lost quorum names them already.
  if (silent.length > 0 && quorum.tone !== "bad") {
    const advice = t("Check the process, the log, and the network to the peer URL.");
    findings.push({
      tone: "warn",
      title: t("No answer from {names}", { names: namesOf(silent) }),
      advice,
    });
  }
  return findings;
}
