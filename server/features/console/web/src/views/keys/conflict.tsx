// SPDX-License-Identifier: Apache-2.0
//
// Two edits of one key. No choice here writes anything: the result is a draft, to review and save.

import { type ReactNode } from "react";
import { type Datum } from "../../api/keys";
import { Button } from "../../components/basics";
import { Dialog } from "../../components/dialog";
import { type Bytes, NO_BYTES, visible } from "../../data/bytes";
import { editorText, merge } from "../../data/text";
import { Difference } from "../../editor/lazy";
import { t } from "../../language/translate";
import { type Draft, setDraft } from "./drafts";

export function Conflict(props: {
  name: Bytes;
  draft: Draft;
  mine: Bytes;
  /** Null if the key was deleted. */
  theirs: Datum | null;
  onClose: () => void;
}): ReactNode {
  const { name, draft, mine, theirs, onClose } = props;
  const start = { title: t("When you began"), value: draft.base?.value };
  const theirText = theirs ? editorText(theirs.value) : undefined;
  const goOnWith = (text: string): void => {
    setDraft(name, { ...draft, base: theirs, former: draft.base ?? draft.former, text });
    onClose();
  };
  const baseText = editorText(draft.base?.value ?? NO_BYTES) ?? "";
  return (
    <Dialog wide title={t("Two edits of the same key")} onClose={onClose}>
      <div className="dialog-body">
        <p className="muted">
          {t("The other edit is saved, and stays in the history. Yours is not saved yet.")}
        </p>
        <Difference
          name={name}
          left={start}
          right={{
            title: theirs?.user
              ? t("The edit of {user}", { user: visible(theirs.user) })
              : t("The other edit"),
            value: theirs?.value,
          }}
        />
        <Difference name={name} left={start} right={{ title: t("Your edit"), value: mine }} />
      </div>
      <footer>
        <Button onClick={onClose}>{t("Cancel")}</Button>
        <Button onClick={() => goOnWith(draft.text)}>{t("Go on with mine")}</Button>
        {theirText !== undefined && (
          <Button kind="primary" onClick={() => goOnWith(merge(baseText, draft.text, theirText))}>
            {t("Merge both")}
          </Button>
        )}
      </footer>
    </Dialog>
  );
}
