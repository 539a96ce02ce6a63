// SPDX-License-Identifier: Apache-2.0
//
// Each change of keys goes through this dialog. It writes the change, or proposes it if a policy
// asks for a review.

import { type ReactNode, useState } from "react";
import { type Write, apply } from "../api/keys";
import { type Verdict } from "../api/policies";
import { propose } from "../api/proposals";
import { t } from "../language/translate";
import { goTo } from "../route";
import { Checkbox, Field, Notice } from "./basics";
import { type Fields, FormDialog, type FormDialogProps } from "./dialog";
import { toast } from "./toast";
import { Refusal } from "./violations";

interface WriteDialogProps extends Omit<FormDialogProps, "onSubmit"> {
  verdict: Verdict;
  writeOf: (fields: Fields) => Write | Promise<Write>;
  /** For a dialog without a MessageField. */
  message?: string;
  hasLeases?: boolean;
  /** Runs when the change is written or proposed. */
  onDone?: () => Promise<void>;
}

export function WriteDialog(props: WriteDialogProps): ReactNode {
  const { verdict, writeOf, message, hasLeases, onDone, children, ...form } = props;
  const [wantsBypass, setBypass] = useState(false);
  const isRefused = verdict.violations.length > 0;
  const needsReview = verdict.approvals > 0;
  const bypasses = needsReview && verdict.mayBypass && wantsBypass;
  const proposes = needsReview && !bypasses;
  const submit = async (fields: Fields): Promise<void> => {
    const write = await writeOf(fields);
    const why = message ?? fields("message");
    if (proposes) {
      const { id } = await propose(write, why);
      await onDone?.();
      goTo("review", { proposal: id });
    } else {
      const revision = await apply(write, why, fields("bypass"));
      toast(t("Saved as revision {revision}", { revision }));
      await onDone?.();
    }
  };
  return (
    <FormDialog
      {...form}
      verb={proposes ? t("Propose") : form.verb}
      danger={needsReview ? bypasses : form.danger}
      disabled={form.disabled || isRefused}
      objection={<Refusal violations={verdict.violations} />}
      onSubmit={submit}
    >
      {needsReview && !isRefused && (
        <Notice tone={bypasses ? "warn" : "info"} title={t("This change needs a review")}>
          <p>
            {bypasses
              ? t("It is written at once, without approvals.")
              : t("It is written when others have approved it. Approvals needed: {count}.", {
                  count: verdict.approvals,
                })}
          </p>
          {proposes && hasLeases && <p>{t("A proposal writes keys without their leases.")}</p>}
          {verdict.mayBypass && (
            <Checkbox
              label={t("Bypass the review")}
              checked={wantsBypass}
              onChange={({ target }) => setBypass(target.checked)}
            />
          )}
        </Notice>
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
    </FormDialog>
  );
}
