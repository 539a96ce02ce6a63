// SPDX-License-Identifier: Apache-2.0
//
// A standby in the view Cluster. It runs no Raft node, so it has no members and no elections.

import { type ReactNode } from "react";
import { type ArchiveStatus } from "../../api/archive";
import { Card, Fact } from "../../components/basics";
import { t } from "../../language/translate";

export function StandbyCard({ revision = "0", timeline }: ArchiveStatus): ReactNode {
  return (
    <Card title={t("Standby")}>
      <p className="muted">
        {t(
          "This server follows an archive, and needs no leader. “datumctl standby promote” makes it a cluster.",
        )}
      </p>
      <dl className="pairs">
        <Fact name={t("Applied")}>{t("revision {revision}", { revision })}</Fact>
        <Fact name={t("Timeline")}>{timeline ?? "–"}</Fact>
      </dl>
    </Card>
  );
}
