// SPDX-License-Identifier: Apache-2.0

import { Lock, Undo2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { type Moment } from "../../api/keys";
import { useLiveKeys } from "../../api/live";
import { mayEdit, mayRead, useSession } from "../../api/session";
import { Empty, Field, Page } from "../../components/basics";
import { type Fields, FormDialog, Opens } from "../../components/dialog";
import { PrefixField, usualPrefix } from "../../components/prefix_field";
import { type Tab, Tabs } from "../../components/tabs";
import { type KeyRange, withPrefix } from "../../data/range";
import { t } from "../../language/translate";
import { goTo, useRoute } from "../../route";
import { Changes, DeletedKeys } from "./changes";
import { Retention } from "./retention";
import { Rollback } from "./rollback";

function momentOf(fields: Fields): Moment {
  const [time, revision] = [fields("time"), fields("revision")];
  if (!time === !revision) throw new Error(t("Give either a time or a revision."));
  return revision ? { revision } : { time_ms: new Date(time).getTime() };
}

function RollbackToMoment({ range }: { range: KeyRange }): ReactNode {
  const [moment, setMoment] = useState<Moment>();
  return (
    <>
      <Opens button={{ icon: Undo2, children: t("Roll back to a moment") }}>
        <FormDialog
          title={t("Roll back to a moment")}
          verb={t("Preview")}
          onSubmit={(fields) => setMoment(momentOf(fields))}
        >
          <Field
            label={t("Time")}
            name="time"
            type="datetime-local"
            step={1}
            hint={Intl.DateTimeFormat().resolvedOptions().timeZone}
          />
          <Field
            label={t("or revision")}
            name="revision"
            inputMode="numeric"
            pattern="[1-9][0-9]{0,18}"
          />
        </FormDialog>
      </Opens>
      {moment && <Rollback range={range} to={moment} onClose={() => setMoment(undefined)} />}
    </>
  );
}

export function HistoryView(): ReactNode {
  const session = useSession();
  const { prefix = usualPrefix(session), tab } = useRoute();
  const range = withPrefix(prefix);
  useLiveKeys(session.readable);
  const ifReadable = (content: ReactNode): ReactNode =>
    mayRead(session, range) ? (
      content
    ) : (
      <Empty
        icon={Lock}
        title={t("You may not read all keys with this prefix")}
        text={t("Choose a longer prefix, or open the history of one key.")}
      />
    );
  const tabs: Tab[] = [
    {
      id: "changes",
      name: t("Changes"),
      content: ifReadable(<Changes key={prefix} range={range} />),
    },
    { id: "deleted", name: t("Deleted keys"), content: ifReadable(<DeletedKeys range={range} />) },
  ];
  if (session.isAdmin)
    tabs.push({ id: "retention", name: t("Retention"), content: <Retention prefix={prefix} /> });
  return (
    <Page title={t("History")} about={t("Who changed what, and the way back.")}>
      <div className="toolbar">
        <PrefixField
          prefix={prefix}
          onChange={(typed) => goTo("history", { prefix: typed, tab })}
        />
        {prefix && mayEdit(session, range) && <RollbackToMoment range={range} />}
      </div>
      <Tabs tabs={tabs} current={tab} onChange={(id) => goTo("history", { prefix, tab: id })} />
    </Page>
  );
}
