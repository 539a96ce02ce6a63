// SPDX-License-Identifier: Apache-2.0
//
// Shows and edits a value. Without a draft, the editor follows the store. With one, a change in the
// store is a conflict, which the person must resolve before saving.

import { FileX } from "lucide-react";
import { type ReactNode, useEffect, useMemo, useState } from "react";
import { type Datum, type Write, hasLeases, readKey } from "../../api/keys";
import { queries } from "../../api/queries";
import { mayEdit, useSession } from "../../api/session";
import { Badge, Button, Empty, Notice } from "../../components/basics";
import { FormDialog, Opens } from "../../components/dialog";
import { MessageField } from "../../components/plan_dialog";
import { Refusal, useSettled, useVerdict } from "../../components/violations";
import { WriteDialog } from "../../components/write_dialog";
import { type Bytes, NO_BYTES, hexDump, visible } from "../../data/bytes";
import { oneKey } from "../../data/range";
import { editorText, lineEndsOf, valueOf } from "../../data/text";
import { type Format, formatOf } from "../../editor/formats";
import { Difference, Editor } from "../../editor/lazy";
import { t } from "../../language/translate";
import { linkTo } from "../../route";
import { Conflict } from "./conflict";
import { type Draft, setDraft, useDrafts } from "./drafts";

interface Props {
  name: Bytes;
  datum: Datum | null;
}

function valueOfDraft(draft: Draft): Bytes {
  return valueOf(draft.text, (draft.base ?? draft.former)?.value ?? NO_BYTES);
}

function writeOf({ name, datum }: Props, value: Bytes): Write {
  const revision = datum?.revision ?? "0";
  return { edits: [{ key: name, action: "PUT", revision, value, lease: datum?.lease }] };
}

/** After a refusal, the editor shows what is still wrong while the person mends it. */
function LiveRefusal(props: Props & { draft: Draft }): ReactNode {
  const value = useSettled(valueOfDraft(props.draft));
  return <Refusal violations={useVerdict(writeOf(props, value)).violations} />;
}

function SaveDialog(
  props: Props & { draft: Draft; format: Format; onClose: (wasRefused: boolean) => void },
): ReactNode {
  const { name, datum, draft } = props;
  const value = valueOfDraft(draft);
  const lostLease = !datum && draft.former && draft.former.lease !== "0";
  const write = writeOf(props, value);
  const verdict = useVerdict(write);
  const dropDraft = async (): Promise<void> => {
    // Otherwise the editor would show the old value until the next read.
    const read = queries.fetchQuery({
      queryKey: ["keys", "datum", name],
      queryFn: () => readKey(name),
    });
    await read.catch(() => undefined);
    setDraft(name, undefined);
  };
  return (
    <WriteDialog
      wide
      title={t("Review and save")}
      verb={t("Save")}
      verdict={verdict}
      writeOf={() => write}
      steps={[{ key: name, kind: datum ? "change" : "add", before: datum?.value, after: value }]}
      delivery={draft.delivery}
      hasLeases={hasLeases(write)}
      onDone={dropDraft}
      onClose={() => props.onClose(verdict.violations.length > 0)}
    >
      <Difference
        name={name}
        left={{ title: t("Now"), value: datum?.value }}
        right={{ title: t("Your edit"), value }}
        checkAs={props.format}
      />
      {lostLease && (
        <Notice
          tone="warn"
          title={t("The key had a lease. It comes back without one, so nothing will delete it.")}
        />
      )}
      <MessageField
        initial={draft.message}
        onChange={(message) => setDraft(name, { ...draft, message })}
      />
    </WriteDialog>
  );
}

function Missing({ name }: { name: Bytes }): ReactNode {
  const edits = mayEdit(useSession(), oneKey(name));
  return (
    <Empty
      icon={FileX}
      title={t("This key does not exist")}
      text={t("If it was deleted, its history can bring it back.")}
    >
      <div className="row">
        <a className="button" href={linkTo("keys", { key: name, tab: "history" })}>
          {t("See its history")}
        </a>
        {edits && (
          <Button kind="primary" onClick={() => setDraft(name, { base: null, text: "" })}>
            {t("Create it")}
          </Button>
        )}
      </div>
    </Empty>
  );
}

function FormatChoice(props: {
  value: string;
  onChange: (format: Format | "hex") => void;
}): ReactNode {
  return (
    <select
      aria-label={t("Format")}
      value={props.value}
      onChange={({ target }) => props.onChange(target.value as Format)}
    >
      <option value="json">JSON</option>
      <option value="yaml">YAML</option>
      <option value="properties">Properties</option>
      <option value="text">{t("Text")}</option>
      <option value="hex">{t("Hex")}</option>
    </select>
  );
}

function Discard({ name }: { name: Bytes }): ReactNode {
  return (
    <Opens button={{ children: t("Discard") }}>
      <FormDialog
        danger
        title={t("Discard your edit?")}
        verb={t("Discard")}
        onSubmit={() => setDraft(name, undefined)}
      >
        <p>{t("Your unsaved edits will be lost.")}</p>
      </FormDialog>
    </Opens>
  );
}

export function ValueTab({ name, datum }: Props): ReactNode {
  const edits = mayEdit(useSession(), oneKey(name));
  const draft = useDrafts().get(name);
  const [chosen, setChosen] = useState<Format | "hex">();
  const [isReviewing, setReviewing] = useState(false);
  const [wasRefused, setRefused] = useState(false);
  const value = datum?.value;
  const stored = useMemo(() => (value === undefined ? undefined : editorText(value)), [value]);
  const ends = useMemo(() => lineEndsOf(value ?? NO_BYTES), [value]);

  // The store has this edit: somebody has made the same, or the answer to a save was lost.
  const isStored = draft !== undefined && draft.text === stored;
  useEffect(() => {
    if (isStored) setDraft(name, undefined);
  }, [isStored, name]);
  if (isReviewing && !draft) setReviewing(false);
  if (!datum && !draft) return <Missing name={name} />;

  const text = draft?.text ?? stored;
  const syntax = chosen && chosen !== "hex" ? chosen : formatOf(name, text ?? "");
  const isHex = text === undefined || chosen === "hex";
  const hasConflict = draft !== undefined && !isStored && draft.base?.value !== value;
  const close = (): void => setReviewing(false);
  const who = datum?.user ? visible(datum.user) : t("Somebody");

  return (
    <div
      className="value"
      onKeyDown={(event) => {
        if (event.key !== "s" || !(event.ctrlKey || event.metaKey)) return;
        event.preventDefault();
        setReviewing(edits && draft !== undefined);
      }}
    >
      {hasConflict && (
        <Notice
          tone="warn"
          title={
            datum
              ? t("{who} has changed this key while you were editing", { who })
              : t("This key was deleted while you were editing")
          }
          action={<Button onClick={() => setReviewing(true)}>{t("Compare both edits")}</Button>}
        />
      )}
      <div className="toolbar">
        {text === undefined ? (
          <Badge>{t("Not text: shown as hex")}</Badge>
        ) : (
          <FormatChoice value={isHex ? "hex" : syntax} onChange={setChosen} />
        )}
        {!isHex && ends !== "LF" && <Badge>{ends === "mixed" ? t("mixed line ends") : ends}</Badge>}
        {draft && <Badge tone="warn">{t("Unsaved")}</Badge>}
        {!edits && <Badge>{t("Read-only")}</Badge>}
        <div className="row">
          {draft && <Discard name={name} />}
          {edits && text !== undefined && (
            <Button kind="primary" disabled={!draft} onClick={() => setReviewing(true)}>
              {t("Review and save")}
            </Button>
          )}
        </div>
      </div>
      <Editor
        key={String(isHex)}
        text={isHex ? hexDump(draft ? valueOfDraft(draft) : (value ?? NO_BYTES)) : text}
        format={isHex ? "hex" : syntax}
        readOnly={isHex || !edits}
        onChange={(typed) => setDraft(name, { base: datum, ...draft, text: typed })}
      />
      {wasRefused && draft && <LiveRefusal name={name} datum={datum} draft={draft} />}
      {isReviewing && draft && hasConflict && (
        <Conflict
          name={name}
          draft={draft}
          mine={valueOfDraft(draft)}
          theirs={datum}
          onClose={close}
        />
      )}
      {isReviewing && draft && !hasConflict && (
        <SaveDialog
          name={name}
          datum={datum}
          draft={draft}
          format={syntax}
          onClose={(refused) => {
            setRefused(refused);
            close();
          }}
        />
      )}
    </div>
  );
}
