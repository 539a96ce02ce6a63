// SPDX-License-Identifier: Apache-2.0
//
// Makes a draft of a proposal that was not written, with its message and its stages.

import { Pencil } from "lucide-react";
import { type ReactNode } from "react";
import { type Proposal } from "../../api/proposals";
import { mayEdit, useSession } from "../../api/session";
import { Button } from "../../components/basics";
import { type Step } from "../../data/plan";
import { oneKey } from "../../data/range";
import { editorText } from "../../data/text";
import { t } from "../../language/translate";
import { goTo } from "../../route";
import { setDraft, useDrafts } from "../keys/drafts";

export function EditAgain({ proposal, step }: { proposal: Proposal; step: Step }): ReactNode {
  const { key, before, after } = step;
  const hasDraft = useDrafts().has(key);
  const text = after === undefined ? undefined : editorText(after);
  if (!mayEdit(useSession(), oneKey(key)) || text === undefined) return null;
  const edit = (): void => {
    const { message, rollout, wait } = proposal;
    // With the old value as its base, the editor sees a later write as a conflict.
    const base = before === undefined ? null : { value: before, lease: "0" };
    if (!hasDraft)
      setDraft(key, { base, text, message, delivery: { strategy: rollout?.strategy, wait } });
    goTo("keys", { key });
  };
  return (
    <Button icon={Pencil} onClick={edit}>
      {t("Edit again")}
    </Button>
  );
}
