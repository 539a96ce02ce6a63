// SPDX-License-Identifier: Apache-2.0
//
// A beta release is the key of its configuration with "+beta" (common/nacos/layout.h). To start,
// promote and stop it are plans like any other, so the history has them.

import { useQuery } from "@tanstack/react-query";
import { FlaskConical } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Code, hasCode } from "../../api/call";
import { type Datum, type Snapshot, type Write, readKeys } from "../../api/keys";
import { FIXED } from "../../api/queries";
import { Button, Field, Notice } from "../../components/basics";
import { Change, type Fields } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { MessageField, PlanDialog } from "../../components/plan_dialog";
import { useSettled, useVerdict } from "../../components/violations";
import { WriteDialog } from "../../components/write_dialog";
import { type Bytes, NO_BYTES, fromText, join, toText, visible } from "../../data/bytes";
import { type Plan, type Wish, planOf } from "../../data/plan";
import { editorText, valueOf } from "../../data/text";
import { formatOf } from "../../editor/formats";
import { Difference, Editor } from "../../editor/lazy";
import { t } from "../../language/translate";

export const BETA = "+beta" as Bytes;

export interface Beta {
  ips: string;
  content: string;
}

/** Undefined if the value is none that the server would serve. */
export function betaIn(datum: Datum | null | undefined): Beta | undefined {
  try {
    const { ips = "", content } = JSON.parse(
      toText(datum?.value ?? NO_BYTES) ?? "",
    ) as Partial<Beta>;
    return content && typeof content === "string" ? { ips: String(ips), content } : undefined;
  } catch {
    return undefined;
  }
}

/** As the server does for a publish, it refuses a range, which would match no client. */
function addressesIn(text: string): string {
  const list = text.split(/[\s,;，；]+/).filter(Boolean);
  if (list.length > 0 && list.every((one) => /^[\w.:%[\]-]+$/.test(one))) return list.join(",");
  throw new Error(t("List single addresses, with commas between them."));
}

function readWithCompanions(key: Bytes): Promise<Snapshot> {
  return readKeys({ key, end: join(key, "," as Bytes) });
}

async function planEnd(key: Bytes, promotes: boolean): Promise<Plan> {
  const present = await readWithCompanions(key);
  const wishes = new Map<Bytes, Wish>([[join(key, BETA), "delete"]]);
  if (promotes) {
    const beta = betaIn(present.datums.get(join(key, BETA)));
    if (!beta) throw new Error(t("There is no beta release."));
    wishes.set(key, { value: fromText(beta.content) });
  }
  return planOf(wishes, present);
}

function OtherEdit({ name, beta, own }: { name: Bytes; beta?: Beta; own: Bytes }): ReactNode {
  if (!beta)
    return (
      <Notice tone="warn" title={t("Somebody else has ended the beta. Saving starts it again.")} />
    );
  return (
    <>
      <Notice
        tone="warn"
        title={t("Somebody else has saved a beta for {ips}. Saving replaces it.", {
          ips: visible(beta.ips),
        })}
      />
      <Difference
        name={name}
        left={{ title: t("Now"), value: fromText(beta.content) }}
        right={{ title: t("Afterwards"), value: own }}
      />
    </>
  );
}

function BetaDialog({ name }: { name: Bytes }): ReactNode {
  const query = useQuery({
    ...FIXED,
    queryKey: ["beta", name],
    queryFn: () => readWithCompanions(name),
  });
  const stored = query.data?.datums.get(join(name, BETA));
  const beta = betaIn(stored);
  const original = beta
    ? fromText(beta.content)
    : (query.data?.datums.get(name)?.value ?? NO_BYTES);
  const [typed, setTyped] = useState<string>();
  const text = typed ?? editorText(original) ?? "";
  const [hasConflict, setConflict] = useState(false);
  const showOther = async (): Promise<void> => {
    setTyped(text);
    await query.refetch();
    setConflict(true);
  };
  const put = (content: string, ips: string): Write => {
    const value = fromText(JSON.stringify({ ips, content: toText(valueOf(content, original)) }));
    return {
      edits: [{ key: join(name, BETA), action: "PUT", revision: stored?.revision ?? "0", value }],
    };
  };
  // Policies judge only the content, so any address will do.
  const settled = useSettled(typed) ?? editorText(original) ?? "";
  const verdict = useVerdict(query.data && put(settled, "127.0.0.1"));
  const writeOf = (fields: Fields): Write => {
    if (!text.trim()) throw new Error(t("The content is empty."));
    return put(text, addressesIn(fields("ips")));
  };
  return (
    <WriteDialog
      wide
      title={t("Beta release")}
      verb={t("Save")}
      disabled={!query.data}
      verdict={verdict}
      writeOf={writeOf}
      remedy={(error, reset) =>
        hasCode(error, Code.aborted) && (
          <Button onClick={() => void showOther().then(reset)}>{t("Show their edit")}</Button>
        )
      }
    >
      <Loaded query={query}>
        {() => (
          <>
            {hasConflict && <OtherEdit name={name} beta={beta} own={valueOf(text, original)} />}
            <Field
              label={t("Addresses of the clients that get it")}
              name="ips"
              className="mono"
              defaultValue={beta?.ips}
              placeholder="10.0.0.7, 10.0.0.8"
              maxLength={4096}
              required
            />
            <Editor
              text={text}
              format={formatOf(name, text)}
              readOnly={false}
              onChange={setTyped}
            />
          </>
        )}
      </Loaded>
      <MessageField />
    </WriteDialog>
  );
}

export function BetaActions({ name, exists }: { name: Bytes; exists: boolean }): ReactNode {
  const end = (title: string, promotes: boolean): ReactNode => (
    <Change button={{ children: title, hidden: !exists }}>
      <PlanDialog
        title={title}
        verb={title}
        message={title}
        makePlan={() => planEnd(name, promotes)}
      />
    </Change>
  );
  return (
    <div className="row">
      <Change
        button={{ icon: FlaskConical, children: exists ? t("Edit the beta") : t("Start a beta") }}
      >
        <BetaDialog name={name} />
      </Change>
      {end(t("Promote the beta"), true)}
      {end(t("Stop the beta"), false)}
    </div>
  );
}
