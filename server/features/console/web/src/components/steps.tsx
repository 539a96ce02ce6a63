// SPDX-License-Identifier: Apache-2.0
//
// A list of keys, each of which opens to its difference.

import { type ReactNode, useState } from "react";
import { shown } from "../data/bytes";
import { type Step } from "../data/plan";
import { Difference } from "../editor/lazy";
import { type Phrase, t } from "../language/translate";
import { Badge, KeyLink, type Tone, useFirst } from "./basics";

const STEPS_AT_ONCE = 100;

const KINDS: Record<Step["kind"], [Phrase, Tone]> = {
  add: ["Add", "good"],
  change: ["Change", "info"],
  delete: ["Delete", "bad"],
  leased: ["Skip: its original has a lease", "warn"],
  leaseEnded: ["Skip: its lease has ended", "warn"],
  notRetained: ["Skip: its old state is not retained", "warn"],
  excluded: ["Skip: .datumignore", "warn"],
};

/** The titles of the two sides, and other names for some kinds. */
type Wording = { before: string; after: string } & Partial<Record<Step["kind"], string>>;

function StepRow(props: { step: Step; wording: Wording; startsOpen: boolean }): ReactNode {
  const { step, wording } = props;
  const [isOpen, setOpen] = useState(props.startsOpen);
  const [name, tone] = KINDS[step.kind];
  const title = (
    <>
      <Badge tone={tone}>{wording[step.kind] ?? t(name)}</Badge>
      <span className="key">{shown(step.key)}</span>
    </>
  );
  if (tone === "warn") return <li className="skipped">{title}</li>;
  return (
    <li>
      <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>{title}</summary>
        {isOpen && (
          <Difference
            name={step.key}
            left={{
              title: step.lacksBefore ? t("The present value is left out") : wording.before,
              value: step.before,
            }}
            right={{ title: wording.after, value: step.after }}
          />
        )}
      </details>
    </li>
  );
}

function StepList({
  steps,
  rowOf,
}: {
  steps: Step[];
  rowOf: (step: Step) => ReactNode;
}): ReactNode {
  const [first, more] = useFirst(steps, STEPS_AT_ONCE);
  return (
    <>
      <ul className="steps">{first.map(rowOf)}</ul>
      {more}
    </>
  );
}

export function Steps(props: { steps: Step[]; wording: Wording; openMax?: number }): ReactNode {
  const { steps, wording, openMax = 2 } = props;
  const rowOf = (step: Step): ReactNode => (
    <StepRow key={step.key} step={step} wording={wording} startsOpen={steps.length <= openMax} />
  );
  return <StepList steps={steps} rowOf={rowOf} />;
}

/** For steps without values. Each leads to the history of its key. */
export function StepLinks({ steps }: { steps: Step[] }): ReactNode {
  const rowOf = ({ key, kind }: Step): ReactNode => {
    const [name, tone] = KINDS[kind];
    return (
      <li key={key} className="skipped">
        <Badge tone={tone}>{t(name)}</Badge>
        <KeyLink name={key} tab="history" />
      </li>
    );
  };
  return <StepList steps={steps} rowOf={rowOf} />;
}
