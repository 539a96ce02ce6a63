// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import { Gauge, Pencil, Plus } from "lucide-react";
import { type ReactNode } from "react";
import { type Limit, NO_LIMIT, listLimits, removeLimit, setLimit } from "../../api/administration";
import { AmountField, amountOf } from "../../components/amount_field";
import { Empty, Field, Meter, Table } from "../../components/basics";
import { Change, type Fields, FormDialog, Remove } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { typedKey } from "../../components/prefix_field";
import { shown, visible } from "../../data/bytes";
import { shownRange, withPrefix } from "../../data/range";
import { count, size } from "../../language/format";
import { t } from "../../language/translate";

const BYTE_UNITS = [
  ["MiB", 1 << 20],
  ["KiB", 1 << 10],
  ["B", 1],
] as const;

function LimitDialog({ limit }: { limit: Limit }): ReactNode {
  const save = (fields: Fields): Promise<void> =>
    setLimit({
      name: fields("name"),
      user: fields("user"),
      prefix: typedKey(fields("prefix"), limit.prefix),
      keys_max: amountOf(fields, "keys"),
      bytes_max: amountOf(fields, "bytes"),
      requests_per_second: amountOf(fields, "requests"),
    });
  return (
    <FormDialog title={t("Limit")} verb={t("Save")} onSubmit={save}>
      <Field
        label={t("Name")}
        name="name"
        defaultValue={limit.name}
        readOnly={limit !== NO_LIMIT}
        required
      />
      <Field label={t("User")} name="user" defaultValue={limit.user} placeholder={t("All users")} />
      <Field
        label={t("Prefix")}
        name="prefix"
        className="mono"
        defaultValue={shown(limit.prefix)}
        placeholder={t("All keys")}
      />
      <AmountField label={t("Most keys")} name="keys" amount={limit.keys_max} />
      <AmountField
        label={t("Most bytes")}
        name="bytes"
        amount={limit.bytes_max}
        units={BYTE_UNITS}
      />
      <AmountField
        label={t("Requests a second")}
        name="requests"
        amount={limit.requests_per_second}
      />
    </FormDialog>
  );
}

function Use({
  label,
  used,
  of,
  format,
}: {
  label: string;
  used: string;
  of: string;
  format: (amount: string) => string;
}): ReactNode {
  if (of === "0") return <td data-label={label}>–</td>;
  return (
    <td className="tight" data-label={label}>
      {format(used)} / {format(of)} <Meter warns used={Number(used)} of={Number(of)} />
    </td>
  );
}

export function Limits(): ReactNode {
  const query = useQuery({ queryKey: ["limits"], queryFn: listLimits });
  const columns = [
    t("Name"),
    t("User"),
    t("Prefix"),
    t("Keys"),
    t("Size"),
    t("Requests a second"),
    "",
  ];
  return (
    <>
      <div className="toolbar">
        <span className="muted">
          {t("A limit keeps one user or prefix from using up the cluster.")}
        </span>
        <Change button={{ icon: Plus, children: t("Add a limit") }}>
          <LimitDialog limit={NO_LIMIT} />
        </Change>
      </div>
      <Loaded query={query}>
        {(limits) =>
          limits.length === 0 ? (
            <Empty icon={Gauge} title={t("No limits")} />
          ) : (
            <Table label={t("Limits")} columns={columns}>
              {limits.map((limit) => (
                <tr key={limit.name}>
                  <td className="name">{visible(limit.name)}</td>
                  <td>{visible(limit.user) || t("All users")}</td>
                  <td className="key">{shownRange(withPrefix(limit.prefix))}</td>
                  <Use label={t("Keys")} used={limit.keys} of={limit.keys_max} format={count} />
                  <Use label={t("Size")} used={limit.bytes} of={limit.bytes_max} format={size} />
                  <td data-label={t("Requests a second")}>
                    {limit.requests_per_second === "0" ? "–" : count(limit.requests_per_second)}
                  </td>
                  <td className="actions">
                    <Change button={{ kind: "quiet", icon: Pencil, label: t("Edit") }}>
                      <LimitDialog limit={limit} />
                    </Change>
                    <Remove
                      title={t("Remove the limit {name}", { name: visible(limit.name) })}
                      consequence={t("It stops applying at once.")}
                      onConfirm={() => removeLimit(limit.name)}
                    />
                  </td>
                </tr>
              ))}
            </Table>
          )
        }
      </Loaded>
    </>
  );
}
