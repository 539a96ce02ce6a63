// SPDX-License-Identifier: Apache-2.0
//
// Shows a plan, takes a message, and writes or proposes the plan as one revision.

import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useId, useState } from "react";
import { hasLeases } from "../api/keys";
import { FIXED } from "../api/queries";
import { useSession } from "../api/session";
import { visible } from "../data/bytes";
import { type Plan, type Step, excessOf, writesOf } from "../data/plan";
import { t } from "../language/translate";
import { Button, Checkbox, Field, Notice } from "./basics";
import { Loaded } from "./failure";
import { Steps } from "./steps";
import { useVerdict } from "./violations";
import { WriteDialog } from "./write_dialog";

const SURPRISES_SHOWN = 10;

export function MessageField({
  initial,
  onChange,
}: {
  initial?: string;
  onChange?: (message: string) => void;
}): ReactNode {
  return (
    <Field
      label={t("Message")}
      name="message"
      defaultValue={initial}
      placeholder={t("Why this change?")}
      maxLength={1024}
      onChange={({ target }) => onChange?.(target.value)}
      autoFocus
    />
  );
}

function Surprises({ all }: { all: string[] }): ReactNode {
  return (
    <Notice tone="warn" title={t("Check this first")}>
      <ul>
        {all.slice(0, SURPRISES_SHOWN).map((text) => (
          <li key={text}>{visible(text)}</li>
        ))}
      </ul>
      {all.length > SURPRISES_SHOWN && (
        <p>{t("{count} more are not listed.", { count: all.length - SURPRISES_SHOWN })}</p>
      )}
      <Checkbox label={t("Go on anyway")} required />
    </Notice>
  );
}

function Preview({ plan }: { plan: Plan }): ReactNode {
  const of = (kind: Step["kind"]): number => plan.steps.filter((step) => step.kind === kind).length;
  const counts = {
    add: of("add"),
    change: of("change"),
    remove: of("delete"),
    same: plan.unchanged,
  };
  if (plan.steps.length === 0)
    return <Notice tone="good" title={t("There is nothing to change.")} />;
  const { surprises = [] } = plan;
  return (
    <>
      {surprises.length > 0 && <Surprises key={surprises.join()} all={surprises} />}
      <p className="muted">
        {t("{add} to add, {change} to change, {remove} to delete, {same} unchanged", counts)}
      </p>
      <Steps steps={plan.steps} wording={{ before: t("Now"), after: t("Afterwards") }} />
    </>
  );
}

export function PlanDialog(props: {
  title: string;
  verb: string;
  message?: string;
  /** `withoutLease`: the person wants keys back although their leases have ended. */
  makePlan: (withoutLease: boolean) => Promise<Plan>;
  /** Other choices that makePlan depends on. */
  choices?: unknown;
  onClose?: () => void;
  children?: ReactNode;
}): ReactNode {
  const [withoutLease, setWithoutLease] = useState(false);
  const query = useQuery({
    ...FIXED,
    queryKey: ["plan", useId(), withoutLease, props.choices],
    queryFn: () => props.makePlan(withoutLease),
  });
  const plan = query.data;
  const { limits } = useSession();
  const excess = plan && excessOf(plan, limits);
  const isPartial = plan?.incomplete || plan?.steps.some((step) => step.kind === "notRetained");
  const write = plan && writesOf(plan) > 0 && !excess ? plan : undefined;
  const verdict = useVerdict(write, query.dataUpdatedAt);
  return (
    <WriteDialog
      wide
      title={props.title}
      verb={props.verb}
      danger={plan?.steps.some((step) => step.kind === "delete")}
      disabled={!write || query.isFetching}
      verdict={verdict}
      writeOf={() => write ?? { edits: [] }}
      steps={write?.steps}
      hasLeases={write && hasLeases(write)}
      onClose={props.onClose}
      remedy={(_, reset) => (
        <Button onClick={() => void query.refetch().then(reset)}>{t("Preview again")}</Button>
      )}
    >
      {props.children}
      {excess && <Notice tone="bad" title={excess} />}
      <Loaded query={query}>{(loaded) => <Preview plan={loaded} />}</Loaded>
      {(withoutLease || plan?.steps.some((step) => step.kind === "leaseEnded")) && (
        <Checkbox
          label={t("Restore these keys without a lease")}
          checked={withoutLease}
          onChange={(event) => setWithoutLease(event.target.checked)}
        />
      )}
      {isPartial && (
        <Notice tone="warn" title={t("The history does not have the old state of all keys")}>
          <Checkbox label={t("Roll back the other keys anyway")} required />
        </Notice>
      )}
      <MessageField initial={props.message} />
    </WriteDialog>
  );
}
