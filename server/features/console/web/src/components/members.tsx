// SPDX-License-Identifier: Apache-2.0

import { type ReactNode } from "react";
import { type Source } from "../api/reports";
import { visible } from "../data/bytes";
import { hexId } from "../language/format";
import { t } from "../language/translate";
import { Notice } from "./basics";

/** A member that was added has no name until it starts. */
export function nameOf(source: Source): string {
  return source.name ? visible(source.name) : hexId(source.id);
}

export function namesOf(members: { source: Source }[]): string {
  return members.map(({ source }) => nameOf(source)).join(", ");
}

export function nameById(members: { source: Source }[], id: string | undefined): string {
  if (!id) return t("nobody");
  return nameOf(members.find(({ source }) => source.id === id)?.source ?? { id });
}

/** Says whose part of an answer is missing. */
export function Silent({ members }: { members: { source: Source }[] }): ReactNode {
  const silent = members.filter(({ source }) => source.outcome);
  if (silent.length === 0) return null;
  return (
    <Notice
      tone="warn"
      title={t("No report from {names}, so this may be incomplete.", { names: namesOf(silent) })}
    />
  );
}
