// SPDX-License-Identifier: Apache-2.0
//
// One proposal: its differences, its state, and what the person can do with it.

import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Check } from "lucide-react";
import { type ReactNode, useState } from "react";
import {
  LIVE_MS,
  type Outcome,
  type Proposal,
  type ProposalContent,
  type RolloutReport,
  approve,
  closeProposal,
  isRolling,
  readProgress,
  showProposal,
} from "../../api/proposals";
import { Badge, Card, Field, Notice, Page, type Tone } from "../../components/basics";
import { WaitFields, waitOf } from "../../components/delivery";
import { Change, ChangeForm, type Fields, FormDialog } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { StepLinks, Steps } from "../../components/steps";
import { toast } from "../../components/toast";
import { visible } from "../../data/bytes";
import { dateAndTime } from "../../language/format";
import { type Phrase, t } from "../../language/translate";
import { Quote } from "../keys/applications";
import { EditAgain } from "./edit_again";
import { RolloutCard } from "./rollout";
import { WaitResult } from "./wait";

const OUTCOMES: Record<Outcome, [name: Phrase, tone: Tone, story: Phrase]> = {
  WRITTEN: ["Written", "good", "Written as revision {revision}"],
  REJECTED: ["Rejected", "bad", "{who} has rejected it"],
  WITHDRAWN: ["Withdrawn", "plain", "{who} has withdrawn it"],
  FAILED: ["Failed", "bad", "The rollout has failed. Nothing was written."],
  ABORTED: ["Aborted", "plain", "{who} has aborted the rollout. Nothing was written."],
  EXPIRED: ["Expired", "plain", "It was not written in time"],
  OUTDATED: [
    "Outdated",
    "warn",
    "A key, a policy or a right has changed since. Make a new proposal.",
  ],
};

export function ProposalState({ proposal }: { proposal: Proposal }): ReactNode {
  const { state, approvers = [], approvals_needed: needed = 0, rollout } = proposal;
  if (rollout && isRolling(proposal)) {
    if (rollout.is_paused) return <Badge tone="warn">{t("Paused")}</Badge>;
    const all = rollout.strategy.stages.length;
    const number = Math.min((rollout.stage ?? 0) + 1, all);
    return <Badge tone="info">{t("Stage {number} of {all}", { number, all })}</Badge>;
  }
  if (!state)
    return (
      <Badge tone="info">
        {t("Approvals: {count} of {needed}", { count: approvers.length, needed })}
      </Badge>
    );
  const [name, tone] = OUTCOMES[state];
  return <Badge tone={tone}>{t(name)}</Badge>;
}

function Ending({ proposal, conflict, culprit }: ProposalContent & RolloutReport): ReactNode {
  const state = proposal.state ?? (conflict ? "OUTDATED" : undefined);
  if (!state) return null;
  const [, tone, story] = OUTCOMES[state];
  const { revision = "", closed_by = t("Somebody"), reason } = proposal;
  return (
    <Notice tone={tone} title={t(story, { revision, who: visible(closed_by) })}>
      {visible(reason ?? conflict ?? "")}
      {culprit && <Quote application={culprit} field="trial_failure" />}
    </Notice>
  );
}

function ApproveDialog(props: { proposal: Proposal }): ReactNode {
  // The approval is for what the person has read, whatever the page loads behind the dialog.
  const [read] = useState(props.proposal);
  const { id, approvers = [], approvals_needed = 0, rollout, wait } = props.proposal;
  const isLast = approvers.length + 1 >= approvals_needed;
  const submit = async (fields: Fields): Promise<void> => {
    const { revision } = await approve(read, waitOf(fields));
    toast(
      revision ? t("Saved as revision {revision}", { revision }) : t("Your approval is counted"),
    );
  };
  return (
    <FormDialog title={t("Proposal {id}", { id })} verb={t("Approve")} onSubmit={submit}>
      <p>
        {rollout
          ? t(
              isLast
                ? "Yours is the last approval, so the rollout begins at once."
                : "The rollout begins with the last approval.",
            )
          : t(
              isLast
                ? "Yours is the last approval, so the change is written at once."
                : "The change is written with the last approval.",
            )}
      </p>
      <WaitFields initial={wait} onlyAdds />
    </FormDialog>
  );
}

function Actions({ proposal, conflict, steps, hasValues }: ProposalContent): ReactNode {
  const { id, state, revision } = proposal;
  const [step] = steps;
  const closing = (
    verb: "reject" | "withdraw" | "abort",
    name: string,
    isOffered = false,
  ): ReactNode => (
    <ChangeForm
      button={{ children: name, kind: verb === "abort" ? "danger" : "plain", hidden: !isOffered }}
      danger
      title={t("Proposal {id}", { id })}
      verb={name}
      onSubmit={(fields) => closeProposal(verb, id, fields("reason"))}
    >
      <p>{t("This closes the proposal, and drops its values.")}</p>
      {isRolling(proposal) && <p>{t("The canaries return to the stored keys.")}</p>}
      <Field label={t("Reason")} name="reason" maxLength={1024} autoFocus />
    </ChangeForm>
  );
  return (
    <div className="row">
      {closing("withdraw", t("Withdraw"), proposal.may_withdraw && !proposal.may_steer)}
      {closing("reject", t("Reject"), proposal.may_reject && !proposal.may_steer)}
      {closing("abort", t("Abort"), proposal.may_steer)}
      {state && !revision && hasValues && step && steps.length === 1 && (
        <EditAgain proposal={proposal} step={step} />
      )}
      <Change
        button={{
          kind: "primary",
          icon: Check,
          children: t("Approve"),
          hidden: !proposal.waits_for_me || Boolean(conflict),
        }}
      >
        <ApproveDialog proposal={proposal} />
      </Change>
    </div>
  );
}

function Content(content: ProposalContent & RolloutReport): ReactNode {
  const { proposal, steps, hasValues, progress } = content;
  const { state, author, approvers, rollout, wait, revision } = proposal;
  return (
    <>
      {proposal.message && <p className="name">{visible(proposal.message)}</p>}
      <p className="facts">
        <ProposalState proposal={proposal} />
        {author && <span>{t("proposed by {user}", { user: visible(author) })}</span>}
        <span>{dateAndTime(Number(proposal.proposed_at_ms))}</span>
        {approvers && (
          <span>{t("approved by {users}", { users: approvers.map(visible).join(", ") })}</span>
        )}
        {wait && (
          <span>
            {t(
              wait.rollback_on_refusal
                ? "with a rollback on refusal"
                : "with a wait for the applications",
            )}
          </span>
        )}
        {!state && (
          <span>
            {t("open until {time}", { time: dateAndTime(Number(proposal.expires_at_ms)) })}
          </span>
        )}
      </p>
      <Ending {...content} />
      {wait && revision && <WaitResult revision={revision} />}
      {!state && !content.conflict && !isRolling(proposal) && proposal.is_mine && (
        <Notice tone="info" title={t("Nothing is written yet")}>
          {t("Send the address of this page to somebody else who may approve it.")}
        </Notice>
      )}
      {rollout && <RolloutCard proposal={proposal} rollout={rollout} progress={progress} />}
      <Card title={t("Changes")}>
        {!hasValues ? (
          <StepLinks steps={steps} />
        ) : (
          <Steps
            openMax={10}
            steps={steps}
            wording={{ before: t(state ? "Before" : "Now"), after: t("Proposed") }}
          />
        )}
      </Card>
    </>
  );
}

/** The values may be large, so they are read again only when the state changes. */
export function ProposalPage({ id, listed }: { id: string; listed?: Proposal }): ReactNode {
  const live = useQuery({
    queryKey: ["progress", id],
    queryFn: () => readProgress(id),
    enabled: Boolean(listed?.rollout),
    refetchInterval: ({ state }) => !state.data?.proposal.state && LIVE_MS,
    gcTime: 0,
  });
  const query = useQuery({
    queryKey: ["proposal", id, live.data?.proposal.state ?? listed?.state, listed?.approvers],
    queryFn: () => showProposal(id),
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
  // After a restore, the id may name another proposal than the one whose values are shown.
  const isSame = live.data?.proposal.digest === query.data?.proposal.digest;
  const data = query.data && { ...query.data, ...(isSame && live.data) };
  const { error, refetch } = live.error ? live : query;
  return (
    <Page title={t("Proposal {id}", { id: visible(id) })} actions={data && <Actions {...data} />}>
      <Loaded query={{ data, error, refetch }}>{(content) => <Content {...content} />}</Loaded>
    </Page>
  );
}
