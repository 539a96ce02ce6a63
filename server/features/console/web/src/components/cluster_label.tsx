// SPDX-License-Identifier: Apache-2.0

import { type ReactNode } from "react";
import { LABEL, LABEL_COLOR } from "../page";

/** It stands wherever a person could take one cluster for another. */
export function ClusterLabel(): ReactNode {
  return (
    LABEL && (
      <span className="cluster-label" data-color={LABEL_COLOR}>
        {LABEL}
      </span>
    )
  );
}
