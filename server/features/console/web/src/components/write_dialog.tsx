// SPDX-License-Identifier: Apache-2.0
//
// Each change of keys goes through this dialog. It writes the change, starts its rollout, or
// proposes it if a policy asks for a review.

import { type ReactNode, useState } from "react";
import { type Write, apply } from "../api/keys";
import { type Verdict } from "../api/policies";
import { propose, rememberSteps } from "../api/proposals";
import { type Delivery, type Strategy } from "../api/rollouts";
import { type Step } from "../data/plan";
import { t } from "../language/translate";
import { goTo } from "../route";
import { Checkbox, Field, Notice } from "./basics";
import { StrategyFields, WaitFields, shownStrategy, strategyOf, waitOf } from "./delivery";
import { type Fields, FormDialog, type FormDialogProps } from "./dialog";
import { toast } from "./toast";
import { Refusal } from "./violations";

const USUAL_STRATEGY: Strategy = { stages: ["1", "25%"] };

interface WriteDialogProps extends Omit<FormDialogProps, "onSubmit"> {
  verdict: Verdict;
  writeOf: (fields: Fields) => Write | Promise<Write>;
  /** For a dialog without a MessageField. */
  message?: string;
  hasLeases?: boolean;
  /** A rollout can fail before its page has read them. */
  steps?: Step[];
  /** What is chosen at first. */
  delivery?: Delivery;
  /** Runs when the change is written or proposed. */
  onDone?: () => Promise<void>;
}

function demandOf(strategy: Strategy): string {
  return t("It must begin with the stages {stages} or more.", { stages: shownStrategy(strategy) });
}

export function WriteDialog(props: WriteDialogProps): ReactNode {
  const { verdict, writeOf, message, hasLeases, steps, delivery, onDone, children, ...form } =
    props;
  const [wantsBypass, setBypass] = useState(false);
  const [wantsStages, setStages] = useState(Boolean(delivery?.strategy));
  const isRefused = verdict.violations.length > 0;
  const needsReview = verdict.approvals > 0;
  const needsStages = Boolean(verdict.rollout);
  const isGuarded = needsReview || needsStages;
  const bypasses = isGuarded && verdict.mayBypass && wantsBypass;
  const rollsOut = (needsStages || wantsStages) && !bypasses;
  const proposes = (needsReview && !bypasses) || rollsOut;
  const initial = delivery?.strategy ?? verdict.rollout ?? USUAL_STRATEGY;
  const submit = async (fields: Fields): Promise<void> => {
    const write = await writeOf(fields);
    const why = message ?? fields("message");
    const wait = waitOf(fields);
    if (proposes) {
      const strategy = strategyOf(fields, initial);
      // The server's refusal would tell the person to use the console.
      if (verdict.rollout?.stages.some((stage, index) => stage !== strategy?.stages[index]))
        throw new Error(demandOf(verdict.rollout));
      const proposal = await propose(write, why, { strategy, wait }, needsReview);
      if (steps) rememberSteps(proposal, steps);
      await onDone?.();
      goTo("review", { proposal: proposal.id });
    } else {
      const revision = await apply(write, why, fields("bypass"), wait);
      if (!wait) toast(t("Saved as revision {revision}", { revision }));
      await onDone?.();
      if (wait) goTo("review", { revision });
    }
  };
  return (
    <FormDialog
      {...form}
      verb={proposes ? t(needsReview ? "Propose" : "Start the rollout") : form.verb}
      danger={needsReview ? bypasses : bypasses || form.danger}
      disabled={form.disabled || isRefused}
      objection={<Refusal violations={verdict.violations} />}
      onSubmit={submit}
    >
      {isGuarded && !isRefused && (
        <Notice
          tone={bypasses ? "warn" : "info"}
          title={t(needsReview ? "This change needs a review" : "This change needs a rollout")}
        >
          {needsReview && (
            <p>
              {bypasses
                ? t("It is written at once, without approvals.")
                : t(
                    rollsOut
                      ? "Its rollout begins when others have approved it. Approvals needed: {count}."
                      : "It is written when others have approved it. Approvals needed: {count}.",
                    {
                      count: verdict.approvals,
                    },
                  )}
            </p>
          )}
          {verdict.rollout && (
            <p>{bypasses ? t("No application tries it first.") : demandOf(verdict.rollout)}</p>
          )}
          {verdict.mayBypass && (
            <Checkbox
              label={t(needsReview ? "Bypass the review" : "Bypass the stages")}
              checked={wantsBypass}
              onChange={({ target }) => setBypass(target.checked)}
            />
          )}
        </Notice>
      )}
      {proposes && hasLeases && (
        <Notice tone="warn" title={t("A proposal writes keys without their leases.")} />
      )}
      {bypasses && (
        <Field
          label={t("Reason for the bypass")}
          name="bypass"
          hint={t("The history and the audit log keep it.")}
          pattern=".*\S.*"
          maxLength={1024}
          required
        />
      )}
      {children}
      <div className="row choices">
        <Checkbox
          label={t("Roll out in stages")}
          checked={rollsOut}
          disabled={needsStages || bypasses}
          onChange={({ target }) => setStages(target.checked)}
        />
        <WaitFields initial={delivery?.wait} />
      </div>
      {rollsOut && <StrategyFields key={shownStrategy(initial)} initial={initial} required />}
    </FormDialog>
  );
}
