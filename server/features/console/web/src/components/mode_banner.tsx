// SPDX-License-Identifier: Apache-2.0
//
// Says above each view why a standby or a fenced cluster cannot be edited.

import { type ReactNode } from "react";
import { type ArchiveStatus, isBehind, lagSeconds, modeOf, useArchive } from "../api/archive";
import { duration } from "../language/format";
import { t } from "../language/translate";
import { Notice } from "./basics";

function Standby({ status, answers }: { status: ArchiveStatus; answers: boolean }): ReactNode {
  const isWell = answers && !status.error && !isBehind(status);
  return (
    <Notice tone={isWell ? "info" : "warn"} title={t("This server is a standby, and is read-only")}>
      {t("Make changes on the primary.")}{" "}
      {status.error && `${t("The standby cannot follow the archive.")} `}
      {/* A screen reader would otherwise announce each new number. */}
      <span aria-live="off">
        {answers
          ? t("Lag: {time}.", { time: duration(lagSeconds(status)) })
          : t("The lag is not known.")}
      </span>
    </Notice>
  );
}

export function ModeBanner(): ReactNode {
  const { data: status = {}, error } = useArchive();
  switch (modeOf(status)) {
    case "inCharge":
      return null;
    case "standby":
      return <Standby status={status} answers={!error} />;
    case "fenced":
      return (
        <Notice tone="warn" title={t("This cluster is fenced, and is read-only")}>
          {t(
            "Another cluster takes its place, and may have newer values. Until that one is promoted, “datumctl archive claim” undoes a hand-over.",
          )}
        </Notice>
      );
  }
}
