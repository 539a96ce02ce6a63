// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import { Archive, Pencil, Plus } from "lucide-react";
import { type ReactNode } from "react";
import {
  type RetentionRule,
  listRetention,
  removeRetention,
  setRetention,
} from "../../api/administration";
import { Empty, Field, Notice, Table } from "../../components/basics";
import { AmountField, amountOf } from "../../components/amount_field";
import { type Fields, FormDialog, Change, Remove } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { typedKey } from "../../components/prefix_field";
import { type Bytes, shown } from "../../data/bytes";
import { shownRange, withPrefix } from "../../data/range";
import { count, duration, size } from "../../language/format";
import { t } from "../../language/translate";

function RuleDialog({ rule, isNew }: { rule: RetentionRule; isNew?: boolean }): ReactNode {
  const save = (fields: Fields): Promise<void> =>
    setRetention({
      prefix: typedKey(fields("prefix"), rule.prefix),
      versions: amountOf(fields, "versions"),
      age_seconds: amountOf(fields, "age"),
    });
  const units = [
    [t("days"), 86_400],
    [t("hours"), 3600],
    [t("seconds"), 1],
  ] as const;
  return (
    <FormDialog title={t("Retention rule")} verb={t("Save")} onSubmit={save}>
      <Field
        label={t("Prefix")}
        name="prefix"
        className="mono"
        defaultValue={shown(rule.prefix)}
        readOnly={!isNew}
      />
      <AmountField
        label={t("Keep this many newest versions")}
        name="versions"
        amount={rule.versions}
      />
      <AmountField
        label={t("Keep all versions for")}
        name="age"
        amount={rule.age_seconds}
        units={units}
      />
      <Notice
        tone="info"
        title={t("A stricter rule drops compacted versions at once and for good.")}
      />
    </FormDialog>
  );
}

export function Retention({ prefix }: { prefix: Bytes }): ReactNode {
  const query = useQuery({ queryKey: ["retention"], queryFn: listRetention });
  const add = (
    <Change button={{ icon: Plus, children: t("Add a rule") }}>
      <RuleDialog isNew rule={{ prefix, versions: "20", age_seconds: "2592000" }} />
    </Change>
  );
  return (
    <Loaded query={query}>
      {({ rules, bytes }) => (
        <>
          <div className="toolbar">
            <span className="muted">
              {t("The retained history takes {size} of the quota.", { size: size(bytes) })}
            </span>
            {add}
          </div>
          {rules.length === 0 ? (
            <Empty
              icon={Archive}
              title={t("No retention rules")}
              text={t("A compaction ends the history, except for prefixes with a rule.")}
            />
          ) : (
            <Table label={t("Retention")} columns={[t("Keys"), t("Versions"), t("Age"), ""]}>
              {rules.map((rule) => (
                <tr key={rule.prefix}>
                  <td className="key">{shownRange(withPrefix(rule.prefix))}</td>
                  <td data-label={t("Versions")}>
                    {rule.versions === "0" ? "–" : count(rule.versions)}
                  </td>
                  <td data-label={t("Age")}>
                    {rule.age_seconds === "0" ? "–" : duration(Number(rule.age_seconds))}
                  </td>
                  <td className="actions">
                    <Change button={{ kind: "quiet", icon: Pencil, label: t("Edit") }}>
                      <RuleDialog rule={rule} />
                    </Change>
                    <Remove
                      title={t("Remove the rule for {name}", {
                        name: shownRange(withPrefix(rule.prefix)),
                      })}
                      consequence={t(
                        "The history that only this rule has kept is dropped at once and for good.",
                      )}
                      onConfirm={() => removeRetention(rule.prefix)}
                    />
                  </td>
                </tr>
              ))}
            </Table>
          )}
        </>
      )}
    </Loaded>
  );
}
