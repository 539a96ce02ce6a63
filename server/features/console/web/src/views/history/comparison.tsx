// SPDX-License-Identifier: Apache-2.0
//
// Two versions side by side.

import { useQuery } from "@tanstack/react-query";
import { type ReactNode } from "react";
import { Code, hasCode } from "../../api/call";
import { type Datum, readKeys } from "../../api/keys";
import { FIXED } from "../../api/queries";
import { Notice } from "../../components/basics";
import { Dialog } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { type Bytes, shown, visible } from "../../data/bytes";
import { oneKey } from "../../data/range";
import { type Side } from "../../editor/difference";
import { Difference } from "../../editor/lazy";
import { t } from "../../language/translate";

export function revisionBefore(change: Datum): string {
  return String(BigInt(change.revision) - 1n);
}

/** Null if the history no longer has it. */
async function sideAt(key: Bytes, revision: string, namesKey: boolean): Promise<Side | null> {
  try {
    const then = await readKeys(oneKey(key), { revision });
    const datum = then.datums.get(key);
    if (!datum && (then.notRetained.length > 0 || then.lacksDeletedKeys)) return null;
    const title = t("Revision {revision}", { revision: datum?.revision ?? revision });
    const parts = [namesKey && shown(key), title, datum?.user && visible(datum.user)];
    return { title: parts.filter(Boolean).join(" · "), value: datum?.value };
  } catch (error) {
    if (hasCode(error, Code.outOfRange)) return null;
    throw error;
  }
}

/** Without `older`, it shows what `newer` has changed. */
export function Comparison(props: { older?: Datum; newer: Datum; onClose: () => void }): ReactNode {
  const { older, newer } = props;
  const namesKey = older !== undefined && older.key !== newer.key;
  const readOlder = async (): Promise<Side | null> => {
    if (older) return sideAt(older.key, older.revision, namesKey);
    return newer.version === "1"
      ? { title: t("Before") }
      : sideAt(newer.key, revisionBefore(newer), false);
  };
  const query = useQuery({
    ...FIXED,
    queryKey: ["comparison", older?.key, older?.revision, newer.key, newer.revision],
    queryFn: () => Promise.all([readOlder(), sideAt(newer.key, newer.revision, namesKey)]),
  });
  return (
    <Dialog wide title={namesKey ? t("Compare") : shown(newer.key)} onClose={props.onClose}>
      <div className="dialog-body">
        {!older && newer.message && <p className="message">{visible(newer.message)}</p>}
        <Loaded query={query}>
          {([left, right]) => {
            const known = left ?? right;
            return (
              <>
                {!(left && right) && (
                  <Notice
                    tone="info"
                    title={t("A compaction has removed the version to compare with.")}
                  />
                )}
                {known && (
                  <Difference name={newer.key} left={left ?? known} right={right ?? known} />
                )}
              </>
            );
          }}
        </Loaded>
      </div>
    </Dialog>
  );
}
