// SPDX-License-Identifier: Apache-2.0
//
// One key: its value, its history, and who has it.

import { useQuery } from "@tanstack/react-query";
import { ArrowLeft, Download, Lock, Trash2, Upload } from "lucide-react";
import { type ReactNode, useState } from "react";
import { type Datum, READ_BYTES_MAX, readKey, readKeys } from "../../api/keys";
import { recipientsOf } from "../../api/policies";
import { mayEdit, mayRead, useSession } from "../../api/session";
import { surprisesOfFiles } from "../../api/surprises";
import { Badge, Button, Empty, FileButton, download } from "../../components/basics";
import { Opens } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { PlanDialog } from "../../components/plan_dialog";
import { Tabs } from "../../components/tabs";
import { type Bytes, fromArray, shown, toArray, visible } from "../../data/bytes";
import { type Plan, type Wish, planOf } from "../../data/plan";
import { oneKey } from "../../data/range";
import { isSealed } from "../../data/sealed";
import { useEditorParts } from "../../editor/lazy";
import { dateAndTime, hexId, size } from "../../language/format";
import { t } from "../../language/translate";
import { goTo, linkTo } from "../../route";
import { Changes } from "../history/changes";
import { Objections } from "./applications";
import { Secret } from "./secret";
import { ValueTab } from "./value_tab";
import { Watchers } from "./watchers";

async function planFor(key: Bytes, wish: Wish): Promise<Plan> {
  return planOf(new Map([[key, wish]]), await readKeys(oneKey(key)));
}

async function planUpload(key: Bytes, file: File): Promise<Plan> {
  if (file.size > READ_BYTES_MAX) throw new Error(t("This file is too large for a value."));
  const plan = await planFor(key, { value: fromArray(new Uint8Array(await file.arrayBuffer())) });
  return { ...plan, surprises: await surprisesOfFiles(plan) };
}

function Facts({ datum }: { datum: Datum }): ReactNode {
  return (
    <p className="facts">
      <span>{t("Revision {revision}", { revision: datum.revision })}</span>
      <span>{t("Version {version}", { version: datum.version })}</span>
      <span>{size(datum.value.length)}</span>
      {datum.time > 0 && <span>{dateAndTime(datum.time)}</span>}
      {datum.user && <span>{t("by {user}", { user: visible(datum.user) })}</span>}
      {datum.lease !== "0" && (
        <Badge tone="info">{t("Lease {id}", { id: hexId(datum.lease) })}</Badge>
      )}
    </p>
  );
}

function Actions(props: { name: Bytes; datum: Datum | null; isSecret: boolean }): ReactNode {
  const { name, datum, isSecret } = props;
  const edits = mayEdit(useSession(), oneKey(name));
  const [file, setFile] = useState<File>();
  return (
    <div className="row">
      {datum && (
        <Button
          icon={Download}
          label={t("Download the value")}
          onClick={() => download(shown(name).split("/").at(-1) || "value", toArray(datum.value))}
        />
      )}
      {edits && !isSecret && (
        <FileButton
          icon={Upload}
          label={t("Upload a file as the value")}
          onFiles={([one]) => setFile(one)}
        />
      )}
      {file && (
        <PlanDialog
          title={t("Upload a file as the value")}
          verb={t("Save")}
          makePlan={() => planUpload(name, file)}
          onClose={() => setFile(undefined)}
        />
      )}
      {edits && (
        <Opens button={{ icon: Trash2, label: t("Delete the key"), hidden: !datum }}>
          <PlanDialog
            title={t("Delete the key")}
            verb={t("Delete")}
            makePlan={() => planFor(name, "delete")}
          />
        </Opens>
      )}
    </div>
  );
}

export function KeyPage({ name, tab }: { name: Bytes; tab?: string }): ReactNode {
  useEditorParts();
  const reads = mayRead(useSession(), oneKey(name));
  const query = useQuery({
    queryKey: ["keys", "datum", name],
    queryFn: () => readKey(name),
    enabled: reads,
    // An edit must not begin with a value from an earlier visit.
    gcTime: 0,
  });
  const edits = mayEdit(useSession(), oneKey(name));
  const { data: recipients = [] } = useQuery({
    queryKey: ["recipients", name],
    queryFn: () => recipientsOf(name),
    enabled: reads && edits,
  });
  const isSecret = recipients.length > 0 || isSealed(query.data?.value);
  const valueOf = (datum: Datum | null): ReactNode =>
    isSecret ? (
      <Secret name={name} datum={datum} recipients={recipients} />
    ) : (
      <ValueTab name={name} datum={datum} />
    );
  const tabsOf = (datum: Datum | null): ReactNode => (
    <Tabs
      current={tab}
      onChange={(id) => goTo("keys", { key: name, tab: id === "value" ? undefined : id })}
      tabs={[
        { id: "value", name: t("Value"), content: valueOf(datum) },
        { id: "history", name: t("History"), content: <Changes range={oneKey(name)} /> },
        { id: "watchers", name: t("Who has it"), content: <Watchers name={name} datum={datum} /> },
      ]}
    />
  );
  return (
    <section className="key-page" aria-label={shown(name)}>
      <a className="back" href={linkTo("keys")}>
        <ArrowLeft />
        {t("All keys")}
      </a>
      <header className="heading">
        <div>
          <h2 className="key">{shown(name)}</h2>
          {reads && query.data && <Facts datum={query.data} />}
        </div>
        {reads && query.data !== undefined && (
          <Actions name={name} datum={query.data} isSecret={recipients.length > 0} />
        )}
      </header>
      {reads && tab !== "watchers" && <Objections name={name} />}
      {reads ? (
        <Loaded query={query}>{tabsOf}</Loaded>
      ) : (
        <Empty
          icon={Lock}
          title={t("You may not read this key")}
          text={t("An administrator can give you the right.")}
        />
      )}
    </section>
  );
}
