// SPDX-License-Identifier: Apache-2.0
//
// The archive in the view Health: its card, and what is wrong with it.

import { type ReactNode } from "react";
import { type ArchiveStatus, isBehind, lagSeconds, modeOf, useArchive } from "../../api/archive";
import { Badge, Card, Fact } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { visible } from "../../data/bytes";
import { count, dateAndTime, duration } from "../../language/format";
import { t } from "../../language/translate";
import { type Finding } from "../cluster/diagnosis";

export function* ofArchive(status: ArchiveStatus = {}): Generator<Finding> {
  // A fenced cluster has nothing more to archive.
  if (!status.role || modeOf(status) === "fenced") return;
  if (status.error) {
    yield { tone: "warn", title: t("The archive fails"), advice: visible(status.error) };
  }
  if (isBehind(status)) {
    yield {
      tone: "bad",
      title: status.role === "STANDBY" ? t("The standby is behind") : t("The archive is behind"),
      advice: t("If the primary is lost now, the writes of the last {time} may be lost too.", {
        time: duration(lagSeconds(status)),
      }),
    };
  }
  if (status.role === "PRIMARY" && !status.recoverable_from_ms) {
    yield {
      tone: "warn",
      title: t("The archive cannot restore the present state"),
      advice: t("It needs a full backup, which a member writes by itself."),
    };
  }
}

function Moment(props: { name: string; revision?: string; time?: string }): ReactNode {
  const { name, revision = "0", time } = props;
  return (
    <Fact name={name}>
      {time && <small>{t("revision {revision}", { revision })}</small>}
      {time ? dateAndTime(Number(time)) : t("none yet")}
    </Fact>
  );
}

function Facts(status: ArchiveStatus): ReactNode {
  if (!status.role) return <p className="muted">{t("This member has no --archive-url.")}</p>;
  const mode = modeOf(status);
  return (
    <dl className="pairs">
      <Fact name="URL">
        {visible(status.url ?? "")}
        {status.encrypted && <Badge>{t("encrypted")}</Badge>}
      </Fact>
      <Fact name={t("Timeline")}>{status.timeline ?? "–"}</Fact>
      {mode !== "fenced" && <Fact name={t("Lag")}>{duration(lagSeconds(status))}</Fact>}
      {mode === "inCharge" && (
        <Moment
          name={t("Recoverable from")}
          revision={status.recoverable_from_revision}
          time={status.recoverable_from_ms}
        />
      )}
      <Moment
        name={mode === "standby" ? t("Applied") : t("Archived up to")}
        revision={status.revision}
        time={status.time_ms}
      />
      <Fact name={t("Gaps")}>
        <Badge tone={status.gaps ? "warn" : "plain"}>{count(status.gaps)}</Badge>
      </Fact>
      <Fact name={t("Last error")}>{visible(status.error ?? status.damage ?? "–")}</Fact>
    </dl>
  );
}

export function ArchiveCard(): ReactNode {
  const query = useArchive({ live: true });
  return (
    <Card title={t("Archive")}>
      <Loaded query={query}>{(status) => <Facts {...status} />}</Loaded>
    </Card>
  );
}
