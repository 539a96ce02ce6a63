// SPDX-License-Identifier: Apache-2.0
//
// The fields for the stages of a rollout, and for a wait.

import { type ReactNode, useState } from "react";
import { type Strategy, type Wait } from "../api/rollouts";
import { visible } from "../data/bytes";
import { duration } from "../language/format";
import { t } from "../language/translate";
import { AmountField, amountOf } from "./amount_field";
import { Checkbox, Field } from "./basics";
import { type Fields } from "./dialog";

const USUAL_BAKE_MS = "60000";

export function shownStrategy({ stages, bake_ms = USUAL_BAKE_MS }: Strategy): string {
  return t("{stages}, with a bake time of {time}", {
    stages: stages.map(visible).join(" → "),
    time: duration(Number(bake_ms) / 1000),
  });
}

export function StrategyFields(props: { initial?: Strategy; required?: boolean }): ReactNode {
  const units = [
    [t("hours"), 3_600_000],
    [t("minutes"), 60_000],
    [t("seconds"), 1000],
    [t("milliseconds"), 1],
  ] as const;
  return (
    <div className="columns fields">
      <Field
        label={t("Stages")}
        name="stages"
        className="mono"
        hint={t("Each is a count, a share or a label of applications: 1, zone=a, 25%.")}
        defaultValue={props.initial?.stages.join(", ")}
        pattern=".*[^\s,，].*"
        required={props.required}
      />
      <AmountField
        label={t("Bake time of each stage")}
        name="bake"
        amount={props.initial?.bake_ms ?? USUAL_BAKE_MS}
        units={units}
      />
    </div>
  );
}

/** Keeps the parts of `initial` that have no field. */
export function strategyOf(fields: Fields, initial?: Strategy): Strategy | undefined {
  const stages = fields("stages").match(/[^\s,，]+/g);
  return stages ? { ...initial, stages, bake_ms: amountOf(fields, "bake") } : undefined;
}

/** With `onlyAdds`, the person cannot take back what `initial` has. */
export function WaitFields({
  initial,
  onlyAdds,
}: {
  initial?: Wait;
  onlyAdds?: boolean;
}): ReactNode {
  const [waits, setWaits] = useState(Boolean(initial));
  return (
    <>
      <Checkbox
        label={t("Wait for the applications")}
        name="wait"
        checked={waits}
        disabled={onlyAdds && Boolean(initial)}
        onChange={({ target }) => setWaits(target.checked)}
      />
      {waits && (
        <Checkbox
          label={t("Roll back on refusal")}
          name="undo"
          defaultChecked={initial?.rollback_on_refusal}
          disabled={onlyAdds && initial?.rollback_on_refusal}
        />
      )}
    </>
  );
}

export function waitOf(fields: Fields): Wait | undefined {
  if (fields("undo")) return { rollback_on_refusal: true };
  return fields("wait") ? {} : undefined;
}
