// SPDX-License-Identifier: Apache-2.0

import { type ReactNode } from "react";
import { type Moment } from "../../api/keys";
import { planRollback } from "../../api/rollback";
import { PlanDialog } from "../../components/plan_dialog";
import { type KeyRange, shownRange } from "../../data/range";
import { dateAndTime } from "../../language/format";
import { t } from "../../language/translate";

export function Rollback(props: {
  range: KeyRange;
  to: Moment;
  undoesDeletion?: boolean;
  onClose: () => void;
}): ReactNode {
  const { range, to } = props;
  const moment = "revision" in to ? t("revision {revision}", to) : dateAndTime(to.time_ms);
  const title = props.undoesDeletion
    ? t("Undo the deletion")
    : t("Roll back to {moment}", { moment });
  return (
    <PlanDialog
      title={title}
      verb={props.undoesDeletion ? t("Restore") : t("Roll back")}
      message={title}
      makePlan={(withoutLease) => planRollback(range, to, withoutLease)}
      onClose={props.onClose}
    >
      <p>
        {t("This writes the old state of {keys} as a new revision, so you can undo it too.", {
          keys: shownRange(range),
        })}
      </p>
    </PlanDialog>
  );
}
