// SPDX-License-Identifier: Apache-2.0

import { type ReactNode } from "react";
import { LABEL, LABEL_COLOR } from "../page";

/** Shows the cluster's label wherever a person could confuse two clusters. */
export function ClusterLabel(): ReactNode {
  return (
    LABEL && (
      <span className="cluster-label" data-color={LABEL_COLOR}>
        {LABEL}
      </span>
    )
  );
}
