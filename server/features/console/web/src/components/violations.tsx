// SPDX-License-Identifier: Apache-2.0
//
// Asks the server what its policies say about a change, and shows the values that break them.

import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useId, useState } from "react";
import { type Write } from "../api/keys";
import { type Verdict, type Violation, checkWrite } from "../api/policies";
import { shown, visible } from "../data/bytes";
import { t } from "../language/translate";
import { KeyLink, Notice } from "./basics";

const TYPING_PAUSE_MS = 400;
const NO_OBJECTION: Verdict = { violations: [], approvals: 0, mayBypass: false };

/** The text as it was at the last pause in typing. */
export function useSettled<Text extends string | undefined>(
  text: Text,
  ms = TYPING_PAUSE_MS,
): Text {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), ms);
    return () => clearTimeout(timer);
  }, [text, ms]);
  return settled;
}

/**
 * Without an answer there is no objection, since the server judges the write itself anyway.
 * `version` stands for a write that is too large to compare at each rendering.
 */
export function useVerdict(write: Write | undefined, version?: number): Verdict {
  const { data } = useQuery({
    queryKey: ["verdict", useId(), write && (version ?? write)],
    queryFn: () => (write ? checkWrite(write) : NO_OBJECTION),
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
  return data ?? NO_OBJECTION;
}

export function ViolationList({ all, linked }: { all: Violation[]; linked?: boolean }): ReactNode {
  return (
    <ul className="violations" tabIndex={linked ? undefined : 0}>
      {all.map(({ key, line, path, reason }) => {
        const message = visible(path ? `${path} ${reason}` : reason);
        return (
          <li key={key}>
            {linked ? <KeyLink name={key} /> : <span className="key">{shown(key)}</span>}
            <span>{line ? t("Line {line}: {message}", { line, message }) : message}</span>
          </li>
        );
      })}
    </ul>
  );
}

export function Refusal({ violations }: Pick<Verdict, "violations">): ReactNode {
  if (violations.length === 0) return null;
  return (
    <Notice tone="bad" title={t("A policy refuses this change")}>
      <ViolationList all={violations} />
    </Notice>
  );
}
