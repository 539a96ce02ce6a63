// SPDX-License-Identifier: Apache-2.0
//
// The rollout of a proposal: its stages, its canaries, and the buttons that steer it.

import { useMutation } from "@tanstack/react-query";
import { Pause, Play, SkipForward } from "lucide-react";
import { type ReactNode, useState } from "react";
import { type Proposal, isRolling, steer } from "../../api/proposals";
import { type Canary, type Progress, type Rollout } from "../../api/rollouts";
import { offersEditing, useSession } from "../../api/session";
import {
  Badge,
  Button,
  Card,
  Meter,
  Notice,
  Table,
  type Tone,
  useFirst,
} from "../../components/basics";
import { shownStrategy } from "../../components/delivery";
import { Change, FormDialog } from "../../components/dialog";
import { Failure } from "../../components/failure";
import { visible } from "../../data/bytes";
import { duration } from "../../language/format";
import { type Phrase, t } from "../../language/translate";

const ROWS = 10;

const STATES = {
  PENDING: ["Not accepted yet", "plain"],
  MISSING: ["Not connected", "bad"],
  STOPPED: ["Stopped", "warn"],
  NEEDS_RESTART: ["Needs a restart", "warn"],
  HEALTHY: ["Healthy", "good"],
} as const;

interface Props {
  proposal: Proposal;
  rollout: Rollout;
  progress?: Progress;
}

function stateOf({ proposal, rollout, progress }: Props, index: number): [Phrase, Tone] {
  const { stage = 0, has_begun, promoted, is_paused } = rollout;
  if (!has_begun || index > stage) return ["Not begun", "plain"];
  if (index < stage)
    return promoted?.includes(index) ? ["Promoted early", "warn"] : ["Passed", "good"];
  if (proposal.state) return proposal.state === "FAILED" ? ["Failed", "bad"] : ["Stopped", "plain"];
  if (is_paused) return ["Paused", "warn"];
  return progress?.canaries && !progress.waiting ? ["Baking", "info"] : ["Waiting", "warn"];
}

function Stage({ text, index, ...props }: Props & { text: string; index: number }): ReactNode {
  const { strategy, stage = 0, sizes } = props.rollout;
  const [name, tone] = stateOf(props, index);
  const progress = index === stage ? props.progress : undefined;
  const count = sizes?.[index];
  const bake = Number(strategy.bake_ms);
  const baked = Number(progress?.baked_ms ?? 0);
  return (
    <li className={`tone-${tone}`}>
      <div className="heading">
        <span className="name">
          {t("Stage {number}: {text}", { number: index + 1, text: visible(text) })}
        </span>
        <Badge tone={tone}>{t(name)}</Badge>
      </div>
      <Meter used={index < stage ? bake : baked} of={bake} />
      <p className="facts">
        {count !== undefined && (
          <span>
            {progress
              ? t("Canaries: {count} of {all}", {
                  count,
                  all: Math.max(count, progress.applications ?? 0),
                })
              : t("Canaries: {count}", { count })}
          </span>
        )}
        {progress && (
          <span>{t("baked for {time}", { time: duration(Math.floor(baked / 1000)) })}</span>
        )}
      </p>
    </li>
  );
}

function Canaries({ all }: { all: Canary[] }): ReactNode {
  const [first, more] = useFirst(all, ROWS);
  return (
    <>
      <Table label={t("Applications")} columns={[t("Canary"), t("Since stage"), t("State")]}>
        {first.map(({ id, name = "", client, stage = 0, state }) => {
          const [phrase, tone] = STATES[state ?? "PENDING"];
          return (
            <tr key={id}>
              <td className="message">
                {visible(name)}
                <small className="mono">{client}</small>
              </td>
              <td data-label={t("Since stage")}>{stage + 1}</td>
              <td>
                <Badge tone={tone}>{t(phrase)}</Badge>
              </td>
            </tr>
          );
        })}
      </Table>
      {more}
    </>
  );
}

function PromoteDialog({ proposal, rollout }: Props): ReactNode {
  // If this stage passes behind the dialog, the click must not end the next one.
  const [stage] = useState(rollout.stage ?? 0);
  return (
    <FormDialog
      danger
      title={t("End stage {number} without evidence?", { number: stage + 1 })}
      verb={t("Promote the stage")}
      onSubmit={() => steer(proposal.id, "PROMOTE", { stage })}
    >
      <p>
        {stage + 1 < rollout.strategy.stages.length
          ? t("The next stage begins at once.")
          : t("This is the last stage, so the change is written for all applications.")}
      </p>
    </FormDialog>
  );
}

export function RolloutCard(props: Props): ReactNode {
  const { proposal, rollout } = props;
  const progress = isRolling(proposal) ? props.progress : undefined;
  const steers = offersEditing(useSession()) && proposal.may_steer;
  const { mutate, error } = useMutation({
    mutationFn: (action: "PAUSE" | "RESUME") => steer(proposal.id, action),
  });
  const hasLeft =
    progress?.canaries?.some(({ state }) => state === "STOPPED") ||
    (progress?.canaries && progress.waits_for === "applications");
  const settings = progress?.restarts?.report.needs_restart;
  const actions = (
    <div className="row">
      {steers && !rollout.is_paused && (
        <Button icon={Pause} onClick={() => mutate("PAUSE")}>
          {t("Pause")}
        </Button>
      )}
      {steers && (rollout.is_paused || hasLeft) && (
        <Button icon={Play} onClick={() => mutate("RESUME")}>
          {t("Resume")}
        </Button>
      )}
      <Change
        button={{
          icon: SkipForward,
          children: t("Promote the stage"),
          hidden: !proposal.may_promote,
        }}
      >
        <PromoteDialog {...props} />
      </Change>
    </div>
  );
  return (
    <Card title={t("Rollout")} actions={actions}>
      <Failure error={error} />
      <p className="muted message">{shownStrategy(rollout.strategy)}</p>
      <ol className="stages">
        {rollout.strategy.stages.map((text, index) => (
          <Stage key={index} {...props} progress={progress} text={text} index={index} />
        ))}
      </ol>
      {progress?.waiting && (
        <Notice tone="warn" title={t("The rollout waits")}>
          {visible(progress.waiting + (settings ? ` (${settings})` : ""))}
        </Notice>
      )}
      {progress?.canaries && <Canaries all={progress.canaries} />}
    </Card>
  );
}
