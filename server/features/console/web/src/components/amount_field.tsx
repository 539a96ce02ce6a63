// SPDX-License-Identifier: Apache-2.0
//
// A field for a whole number of any size, with an optional unit. An empty field means 0.

import { type ReactNode } from "react";
import { t } from "../language/translate";
import { Choice, Field } from "./basics";
import { type Fields } from "./dialog";

export function AmountField(props: {
  label: string;
  name: string;
  amount: string;
  /** Largest first, down to 1. */
  units?: readonly (readonly [name: string, factor: number])[];
}): ReactNode {
  const { label, name, units } = props;
  const amount = BigInt(props.amount);
  const [, factor = 1] = units?.find(([, one]) => amount % BigInt(one) === 0n) ?? [];
  return (
    <div className="amount">
      <Field
        label={label}
        name={name}
        inputMode="numeric"
        pattern="[0-9]{0,18}"
        defaultValue={amount ? String(amount / BigInt(factor)) : ""}
      />
      {units && (
        <Choice label={t("Unit")} name={`${name}-unit`} defaultValue={factor}>
          {units.map(([unit, one]) => (
            <option key={one} value={one}>
              {unit}
            </option>
          ))}
        </Choice>
      )}
    </div>
  );
}

export function amountOf(fields: Fields, name: string): string {
  return String(BigInt(fields(name)) * BigInt(fields(`${name}-unit`) || 1));
}
