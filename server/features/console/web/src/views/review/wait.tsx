// SPDX-License-Identifier: Apache-2.0
//
// What the applications have made of a revision that was written with a wait.

import { useQuery } from "@tanstack/react-query";
import { ArrowLeft } from "lucide-react";
import { type ReactNode } from "react";
import { LIVE_MS } from "../../api/proposals";
import { type Answers, type Group, type WaitOutcome, readOutcome } from "../../api/rollouts";
import { Button, Notice, Page, type Tone } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { visible } from "../../data/bytes";
import { type Phrase, t } from "../../language/translate";
import { Quote } from "../keys/applications";

const GROUPS: [Group, Phrase, Tone, ("refusal" | "needs_restart")?][] = [
  ["refused", "Applications that refuse revision {revision}: {count}", "bad", "refusal"],
  ["gone", "Applications that have left without an answer: {count}", "bad"],
  ["pending", "Applications that have not answered: {count}", "warn"],
  ["restarts", "Applications that need a restart: {count}", "warn", "needs_restart"],
  ["canaries", "Applications that accept it only with the values of a rollout: {count}", "warn"],
];

function AnswerList({ answers }: { answers: Answers }): ReactNode {
  const { revision, accepted = 0, silent_members, is_late } = answers;
  const groups = GROUPS.filter(([group]) => answers[group]?.count);
  return (
    <>
      {groups.map(([group, title, tone, field]) => {
        const { count = 0, first = [] } = answers[group] ?? {};
        return (
          <Notice key={group} tone={tone} title={t(title, { revision, count })}>
            {first.map((one, index) => (
              <Quote key={index} application={one} field={field} />
            ))}
            {count > first.length &&
              t("{count} more are not listed.", { count: count - first.length })}
          </Notice>
        );
      })}
      <Notice
        tone={is_late ? "warn" : accepted > 0 && groups.length === 0 ? "good" : "plain"}
        title={t("Applications that accept revision {revision}: {count}", {
          revision,
          count: accepted,
        })}
      >
        {is_late && <p>{t("The wait has timed out.")}</p>}
        {silent_members?.map((name) => (
          <p key={name}>{t("{name} does not answer", { name: visible(name) })}</p>
        ))}
      </Notice>
    </>
  );
}

function Fate({ verdict, undone_as, undo_failure, is_replaced }: WaitOutcome): ReactNode {
  if (undone_as)
    return (
      <Notice
        tone="warn"
        title={t("Rolled back as revision {revision}", { revision: undone_as })}
      />
    );
  if (undo_failure)
    return (
      <Notice tone="bad" title={t("The rollback has failed")}>
        {visible(undo_failure)}
      </Notice>
    );
  if (is_replaced)
    return (
      <Notice
        tone="warn"
        title={t("A key has changed again, so the applications may have skipped this value.")}
      />
    );
  if (!verdict?.refused?.count && !verdict?.gone?.count && !verdict?.is_late) return null;
  return <Notice tone="warn" title={t("The change stays. You can roll it back in the history.")} />;
}

export function WaitResult({ revision }: { revision: string }): ReactNode {
  const query = useQuery({
    queryKey: ["outcome", revision],
    queryFn: () => readOutcome(revision),
    refetchInterval: ({ state: { data } }) => data !== null && !data?.is_over && LIVE_MS,
    gcTime: 0,
  });
  return (
    <Loaded query={query}>
      {(outcome) =>
        outcome ? (
          <>
            <Fate {...outcome} />
            {outcome.verdict && <AnswerList answers={outcome.verdict} />}
            {outcome.undo_verdict && <AnswerList answers={outcome.undo_verdict} />}
            {!outcome.is_over && (
              <Notice tone="info" title={t("Waiting for the applications…")}>
                {t("The cluster goes on if you leave this page.")}
              </Notice>
            )}
          </>
        ) : (
          <Notice tone="warn" title={t("The cluster knows no wait for this revision")}>
            {t(
              "It keeps a result for 10 minutes. Before format 7, or if too many changes wait, it neither waits nor rolls back.",
            )}
          </Notice>
        )
      }
    </Loaded>
  );
}

export function WaitPage({ revision }: { revision: string }): ReactNode {
  return (
    <Page
      title={t("Revision {revision}", { revision: visible(revision) })}
      actions={
        <Button icon={ArrowLeft} onClick={() => history.back()}>
          {t("Back")}
        </Button>
      }
    >
      <WaitResult revision={revision} />
    </Page>
  );
}
