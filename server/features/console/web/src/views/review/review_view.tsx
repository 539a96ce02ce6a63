// SPDX-License-Identifier: Apache-2.0
//
// The view Review: lists of proposals and rollouts, and the policies.

import { useQuery } from "@tanstack/react-query";
import { Inbox } from "lucide-react";
import { type ReactNode } from "react";
import { POLLED, type Proposal, isRolling, listProposals, readProgress } from "../../api/proposals";
import { useSession } from "../../api/session";
import { Empty, Page, Table, useFirst } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { type Tab, Tabs } from "../../components/tabs";
import { fromBase64, shown, visible } from "../../data/bytes";
import { dateAndTime } from "../../language/format";
import { t } from "../../language/translate";
import { goTo, linkTo, useRoute } from "../../route";
import { Policies } from "./policies";
import { ProposalPage, ProposalState } from "./proposal_page";
import { WaitPage } from "./wait";

const ROWS = 100;

function Row({ proposal }: { proposal: Proposal }): ReactNode {
  const { id, change_count: count } = proposal;
  const rolls = isRolling(proposal) && !proposal.rollout?.is_paused;
  const { data } = useQuery({
    ...POLLED,
    queryKey: ["waiting", id],
    queryFn: () => readProgress(id),
    enabled: rolls,
  });
  const waiting = rolls && data?.progress?.waiting;
  return (
    <tr>
      <td className="tight">
        <a href={linkTo("review", { proposal: id })}>{t("Proposal {id}", { id })}</a>
      </td>
      <td className="message">
        {visible(proposal.message ?? "")}
        {waiting && <small>{`${t("The rollout waits")}: ${visible(waiting)}`}</small>}
      </td>
      <td>
        <span className="key">
          {shown(fromBase64(proposal.common_prefix))}
          {count > 1 && "*"}
        </span>
        {count > 1 && <small>{t("{count} keys", { count })}</small>}
      </td>
      <td className="message">
        {visible(proposal.author ?? "–")}
        <small>{dateAndTime(Number(proposal.proposed_at_ms))}</small>
      </td>
      <td className="tight">
        <ProposalState proposal={proposal} />
      </td>
    </tr>
  );
}

function Proposals({ all, none }: { all: Proposal[]; none: string }): ReactNode {
  const [first, more] = useFirst(all, ROWS);
  if (all.length === 0)
    return (
      <Empty
        icon={Inbox}
        title={none}
        text={t("Saving makes a proposal if the change needs approvals, or has stages.")}
      />
    );
  return (
    <>
      <Table
        label={t("Proposals")}
        columns={[t("Proposal"), t("Message"), t("Keys"), t("User"), t("State")]}
      >
        {first.map((one) => (
          <Row key={one.id} proposal={one} />
        ))}
      </Table>
      {more}
    </>
  );
}

export function ReviewView(): ReactNode {
  const { isAdmin, authEnabled } = useSession();
  const { tab = authEnabled ? "waiting" : "rollouts", proposal, revision } = useRoute();
  const query = useQuery({ ...POLLED, queryKey: ["proposals"], queryFn: listProposals });
  if (revision) return <WaitPage revision={revision} />;
  if (proposal)
    return (
      <ProposalPage
        key={proposal}
        id={proposal}
        listed={query.data?.find(({ id }) => id === proposal)}
      />
    );
  const list = (keeps: (one: Proposal) => unknown, none = t("No proposals")): ReactNode => (
    <Loaded query={query}>{(all) => <Proposals all={all.filter(keeps)} none={none} />}</Loaded>
  );
  const tabs: Tab[] = [
    {
      id: "waiting",
      name: t("Waiting for me"),
      content: list((one) => one.waits_for_me, t("Nothing waits for you")),
    },
    { id: "mine", name: t("Mine"), content: list((one) => one.is_mine) },
    { id: "rollouts", name: t("Rollouts"), content: list((one) => one.rollout, t("No rollouts")) },
    { id: "all", name: t("All"), content: list(() => true) },
    ...(isAdmin ? [{ id: "policies", name: t("Policies"), content: <Policies /> }] : []),
  ];
  return (
    <Page
      title={t("Review")}
      about={t("Changes that people approve, or applications try, before they are written.")}
    >
      <Tabs tabs={tabs} current={tab} onChange={(id) => goTo("review", { tab: id })} />
    </Page>
  );
}
