// SPDX-License-Identifier: Apache-2.0
//
// One proposal: its differences, its state, and what the person can do with it.

import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Check } from "lucide-react";
import { type ReactNode, useState } from "react";
import {
  type Outcome,
  type Proposal,
  type ProposalContent,
  approve,
  closeProposal,
  showProposal,
} from "../../api/proposals";
import { Badge, Card, Field, Notice, Page, type Tone } from "../../components/basics";
import { Change, ChangeForm, FormDialog } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { StepLinks, Steps } from "../../components/steps";
import { toast } from "../../components/toast";
import { visible } from "../../data/bytes";
import { dateAndTime } from "../../language/format";
import { type Phrase, t } from "../../language/translate";

const OUTCOMES: Record<Outcome, [name: Phrase, tone: Tone, story: Phrase]> = {
  WRITTEN: ["Written", "good", "Written as revision {revision}"],
  REJECTED: ["Rejected", "bad", "{who} has rejected it"],
  WITHDRAWN: ["Withdrawn", "plain", "{who} has withdrawn it"],
  EXPIRED: ["Expired", "plain", "It was not approved in time"],
  OUTDATED: [
    "Outdated",
    "warn",
    "A key, a policy or a right has changed since. Make a new proposal.",
  ],
};

export function ProposalState({ proposal }: { proposal: Proposal }): ReactNode {
  const { state, approvers = [], approvals_needed: needed = 0 } = proposal;
  if (!state)
    return (
      <Badge tone="info">
        {t("Approvals: {count} of {needed}", { count: approvers.length, needed })}
      </Badge>
    );
  const [name, tone] = OUTCOMES[state];
  return <Badge tone={tone}>{t(name)}</Badge>;
}

function Ending({ proposal, conflict }: ProposalContent): ReactNode {
  const state = proposal.state ?? (conflict ? "OUTDATED" : undefined);
  if (!state) return null;
  const [, tone, story] = OUTCOMES[state];
  const { revision = "", closed_by = t("Somebody"), reason } = proposal;
  return (
    <Notice tone={tone} title={t(story, { revision, who: visible(closed_by) })}>
      {visible(reason ?? conflict ?? "")}
    </Notice>
  );
}

function ApproveDialog(props: { proposal: Proposal; onClose: () => void }): ReactNode {
  // The approval is for what the person has read, whatever the page loads behind the dialog.
  const [read] = useState(props.proposal);
  const { id, approvers = [], approvals_needed = 0 } = props.proposal;
  const submit = async (): Promise<void> => {
    const { revision } = await approve(read);
    toast(
      revision ? t("Saved as revision {revision}", { revision }) : t("Your approval is counted"),
    );
  };
  return (
    <FormDialog
      title={t("Proposal {id}", { id })}
      verb={t("Approve")}
      onSubmit={submit}
      onClose={props.onClose}
    >
      <p>
        {approvers.length + 1 >= approvals_needed
          ? t("Yours is the last approval, so the change is written at once.")
          : t("The change is written with the last approval.")}
      </p>
    </FormDialog>
  );
}

function Actions({ proposal, conflict }: ProposalContent): ReactNode {
  const { id } = proposal;
  const closing = (verb: "reject" | "withdraw", name: string, isOffered = false): ReactNode => (
    <ChangeForm
      button={{ children: name, hidden: !isOffered }}
      danger
      title={t("Proposal {id}", { id })}
      verb={name}
      onSubmit={(fields) => closeProposal(verb, id, fields("reason"))}
    >
      <p>{t("This closes the proposal, and drops its values.")}</p>
      <Field label={t("Reason")} name="reason" maxLength={1024} autoFocus />
    </ChangeForm>
  );
  return (
    <div className="row">
      {closing("withdraw", t("Withdraw"), proposal.may_withdraw)}
      {closing("reject", t("Reject"), proposal.may_reject)}
      <Change
        button={{
          kind: "primary",
          icon: Check,
          children: t("Approve"),
          hidden: !proposal.waits_for_me || Boolean(conflict),
        }}
      >
        {(close) => <ApproveDialog proposal={proposal} onClose={close} />}
      </Change>
    </div>
  );
}

function Content(content: ProposalContent): ReactNode {
  const { proposal, steps } = content;
  const { state, author, approvers } = proposal;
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
        {!state && (
          <span>
            {t("open until {time}", { time: dateAndTime(Number(proposal.expires_at_ms)) })}
          </span>
        )}
      </p>
      <Ending {...content} />
      {!state && !content.conflict && proposal.is_mine && (
        <Notice tone="info" title={t("Nothing is written yet")}>
          {t("Send the address of this page to somebody else who may approve it.")}
        </Notice>
      )}
      <Card title={t("Changes")}>
        {state ? (
          <StepLinks steps={steps} />
        ) : (
          <Steps openMax={10} steps={steps} wording={{ before: t("Now"), after: t("Proposed") }} />
        )}
      </Card>
    </>
  );
}

/** The values may be large, so they are read again only when the `listed` summary changes. */
export function ProposalPage({ id, listed }: { id: string; listed?: Proposal }): ReactNode {
  const query = useQuery({
    queryKey: ["proposal", id, listed?.state, listed?.approvers],
    queryFn: () => showProposal(id),
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
  return (
    <Page
      title={t("Proposal {id}", { id: visible(id) })}
      actions={query.data && <Actions {...query.data} />}
    >
      <Loaded query={query}>{(content) => <Content {...content} />}</Loaded>
    </Page>
  );
}
