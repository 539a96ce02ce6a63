// SPDX-License-Identifier: Apache-2.0
//
// Replaces a secret. Its plain text is in no draft and no request.

import { KeyRound, Upload } from "lucide-react";
import { type ReactNode, useEffect, useState } from "react";
import { type Datum, readKeys } from "../../api/keys";
import { Empty, FileButton, Notice, PasswordField } from "../../components/basics";
import { FormDialog, Opens } from "../../components/dialog";
import { PlanDialog } from "../../components/plan_dialog";
import { type Bytes } from "../../data/bytes";
import { type Plan, planOf } from "../../data/plan";
import { oneKey } from "../../data/range";
import { isSealed, seal } from "../../data/sealed";
import { t } from "../../language/translate";
import { setDraft } from "./drafts";

const SECRET_BYTES_MAX = 1 << 20;

export function Secret(props: {
  name: Bytes;
  datum: Datum | null;
  /** Empty if this person cannot replace the secret. */
  recipients: string[];
}): ReactNode {
  const { name, datum, recipients } = props;
  const [plain, setPlain] = useState<Blob>();
  // "New key" has begun a draft.
  useEffect(() => setDraft(name, undefined), [name]);
  const makePlan = async (secret: Blob): Promise<Plan> => {
    if (secret.size > SECRET_BYTES_MAX) throw new Error(t("This file is too large for a value."));
    const value = await seal(new Uint8Array(await secret.arrayBuffer()), recipients);
    return planOf(new Map([[name, { value }]]), await readKeys(oneKey(name)));
  };
  const title = datum ? t("Replace the secret") : t("Set the secret");
  return (
    <>
      {datum && !isSealed(datum.value) && (
        <Notice tone="warn" title={t("This value is not sealed yet. Replace it.")} />
      )}
      <Empty
        icon={KeyRound}
        title={datum ? t("This key is a secret") : t("This key does not exist")}
        text={t("Only an application with an identity can open a secret.")}
      >
        {recipients.length > 0 && (
          <div className="row">
            <Opens button={{ kind: "primary", children: title }}>
              <FormDialog
                title={title}
                verb={t("Seal")}
                onSubmit={(fields) => setPlain(new Blob([fields("secret")]))}
              >
                <PasswordField
                  label={t("Secret")}
                  name="secret"
                  hint={t("For several lines, seal a file.")}
                  autoComplete="new-password"
                  autoFocus
                />
              </FormDialog>
            </Opens>
            <FileButton icon={Upload} label={t("Seal a file")} onFiles={([one]) => setPlain(one)} />
          </div>
        )}
      </Empty>
      {plain && (
        <PlanDialog
          title={title}
          verb={t("Save")}
          makePlan={() => makePlan(plain)}
          onClose={() => setPlain(undefined)}
        />
      )}
    </>
  );
}
