// SPDX-License-Identifier: Apache-2.0
//
// Lists, sets and removes policies, and finds the keys that break one.

import { useQuery } from "@tanstack/react-query";
import { ListChecks, Pencil, Plus, ShieldCheck } from "lucide-react";
import { type ReactNode, useState } from "react";
import { type Policy, listPolicies, removePolicy, scanKeys, setPolicy } from "../../api/policies";
import { FIXED } from "../../api/queries";
import { Button, Checkbox, Choice, Empty, Field, Notice, Table } from "../../components/basics";
import { StrategyFields, shownStrategy, strategyOf } from "../../components/delivery";
import { Change, Dialog, type Fields, FormDialog, Remove } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { typedKey } from "../../components/prefix_field";
import { ViolationList } from "../../components/violations";
import { NO_BYTES, shown, visible } from "../../data/bytes";
import { shownRange, withPrefix } from "../../data/range";
import { Editor } from "../../editor/lazy";
import { t } from "../../language/translate";

function nameOf({ prefix, match }: Policy): string {
  return match ? `${shown(prefix)} (${visible(match)})` : shownRange(withPrefix(prefix));
}

function rolesIn(text: string): string[] {
  return text
    .split(",")
    .map((role) => role.trim())
    .filter(Boolean);
}

function SchemaEditor({
  text,
  onChange,
}: {
  text: string;
  onChange?: (text: string) => void;
}): ReactNode {
  return (
    <div className="field" role="group" aria-label={t("Schema")}>
      <span className="name">{t("Schema")}</span>
      <Editor
        text={text}
        format={/^\s*\{\s*"/.test(text) ? "json" : "yaml"}
        readOnly={!onChange}
        onChange={(typed) => onChange?.(typed)}
      />
      {onChange && <small>{t("Optional: a JSON Schema, as JSON or YAML.")}</small>}
    </div>
  );
}

function ScanDialog({ policy, onClose }: { policy: Policy; onClose: () => void }): ReactNode {
  const query = useQuery({
    ...FIXED,
    queryKey: ["scan", policy],
    queryFn: ({ signal }) => scanKeys(policy, signal),
  });
  return (
    <Dialog wide title={t("The policy for {name}", { name: nameOf(policy) })} onClose={onClose}>
      <div className="dialog-body">
        <Loaded query={query}>
          {({ violations, covered, unchecked, notes, isComplete }) => (
            <>
              <Notice
                tone={violations.length > 0 ? "warn" : "good"}
                title={t("Keys that break it: {count} of {covered}", {
                  count: violations.length,
                  covered,
                })}
              >
                {violations.length > 0 && (
                  <p>{t("They keep their values. Their next change must follow the policy.")}</p>
                )}
                {!isComplete && <p>{t("The check has stopped here. There may be more.")}</p>}
              </Notice>
              {unchecked > 0 && (
                <Notice
                  tone="warn"
                  title={t("Keys that are not checked, because their format is unknown: {count}", {
                    count: unchecked,
                  })}
                />
              )}
              <ViolationList linked all={violations} />
              {notes.length > 0 && (
                <Notice tone="warn" title={t("These parts of the schema check nothing")}>
                  {notes.map((note) => (
                    <p key={note}>{note}</p>
                  ))}
                </Notice>
              )}
            </>
          )}
        </Loaded>
        {policy.schema && <SchemaEditor text={policy.schema} />}
      </div>
    </Dialog>
  );
}

function PolicyDialog(props: { old?: Policy; onSet: (policy: Policy) => void }): ReactNode {
  const { old } = props;
  const [schema, setSchema] = useState(old?.schema ?? "");
  const save = async (fields: Fields): Promise<void> => {
    const policy = {
      prefix: typedKey(fields("prefix"), old?.prefix ?? NO_BYTES),
      match: fields("match"),
      syntax: fields("syntax") !== "",
      schema: schema.trim() && schema,
      approvals: Number(fields("approvals")),
      language: fields("language"),
      edition: old?.edition,
      spring: fields("spring") !== "",
      proposer_roles: rolesIn(fields("proposers")),
      approver_roles: rolesIn(fields("approvers")),
      rollout: strategyOf(fields, old?.rollout),
      recipients: fields("recipients").match(/[^\s,]+/g) ?? [],
    };
    if (/AGE-SECRET-KEY/i.test(fields("recipients")))
      throw new Error(t("This is a secret key. Give its public key, which begins with age1."));
    // The server would replace it without a word.
    const isSame = ({ prefix, match = "" }: Policy): boolean =>
      prefix === policy.prefix && match === policy.match;
    if (!old && (await listPolicies()).some(isSame))
      throw new Error(t("These keys have a policy already. Edit that one."));
    await setPolicy(policy);
    props.onSet(policy);
  };
  return (
    <FormDialog wide title={t("Policy")} verb={t("Save")} onSubmit={save}>
      <div className="columns fields">
        <Field
          label={t("Prefix")}
          name="prefix"
          className="mono"
          placeholder={t("All keys")}
          defaultValue={old && shown(old.prefix)}
          readOnly={Boolean(old)}
        />
        <Field
          label={t("Pattern")}
          name="match"
          className="mono"
          hint={t("Optional: only some keys of the prefix, such as *.yaml.")}
          defaultValue={old?.match}
          readOnly={Boolean(old)}
        />
        <Field
          label={t("Approvals")}
          name="approvals"
          type="number"
          min={0}
          max={10}
          hint={t("With 0, changes need no review.")}
          defaultValue={old?.approvals ?? 0}
          required
        />
        <Choice label={t("Format")} name="language" defaultValue={old?.language}>
          <option value="BY_NAME">{t("By the ending of the key")}</option>
          <option value="JSON">JSON</option>
          <option value="YAML">YAML</option>
          <option value="PROPERTIES">Properties</option>
        </Choice>
        <Field
          label={t("Roles that propose")}
          name="proposers"
          placeholder={t("All who may write")}
          defaultValue={old?.proposer_roles?.join(", ")}
        />
        <Field
          label={t("Roles that approve")}
          name="approvers"
          placeholder={t("All who may write")}
          defaultValue={old?.approver_roles?.join(", ")}
        />
      </div>
      <Field
        label={t("Recipients")}
        name="recipients"
        className="mono"
        hint={t("Optional: values must be sealed for these public keys. Add a spare one.")}
        defaultValue={old?.recipients?.join(" ")}
      />
      <StrategyFields initial={old?.rollout} />
      <Checkbox
        label={t("Refuse values with broken syntax")}
        name="syntax"
        defaultChecked={!old || old.syntax}
      />
      <Checkbox
        label={t("Read values as Spring Boot does")}
        name="spring"
        defaultChecked={old?.spring}
      />
      <SchemaEditor text={schema} onChange={setSchema} />
    </FormDialog>
  );
}

function Row({ policy, onScan }: { policy: Policy; onScan: (policy: Policy) => void }): ReactNode {
  const name = nameOf(policy);
  const checks = [
    (policy.syntax || policy.schema) && t("Syntax"),
    policy.schema && t("Schema"),
    policy.language,
    policy.spring && "Spring",
    policy.recipients && t("Sealed"),
  ];
  return (
    <tr>
      <td className="key">{name}</td>
      <td data-label={t("Checks")}>{checks.filter(Boolean).join(" · ") || "–"}</td>
      <td data-label={t("Approvals")}>
        {[policy.approvals ?? "–", ...(policy.approver_roles ?? []).map(visible)].join(" · ")}
      </td>
      <td className="message" data-label={t("Stages")}>
        {policy.rollout ? shownStrategy(policy.rollout) : "–"}
      </td>
      <td className="actions">
        <Button
          kind="quiet"
          icon={ListChecks}
          label={t("Check the present keys")}
          onClick={() => onScan(policy)}
        />
        <Change button={{ kind: "quiet", icon: Pencil, label: t("Edit") }}>
          <PolicyDialog old={policy} onSet={onScan} />
        </Change>
        <Remove
          title={t("Remove the policy for {name}", { name })}
          consequence={t("Its checks, its review and its stages end at once.")}
          onConfirm={() => removePolicy(policy)}
        />
      </td>
    </tr>
  );
}

export function Policies(): ReactNode {
  const query = useQuery({ queryKey: ["policies"], queryFn: listPolicies });
  const [scanned, setScanned] = useState<Policy>();
  return (
    <>
      <div className="toolbar">
        <span className="muted">
          {t("A key follows all policies that cover it, whichever client writes it.")}
        </span>
        <Change button={{ icon: Plus, children: t("Add a policy") }}>
          <PolicyDialog onSet={setScanned} />
        </Change>
      </div>
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            <Empty
              icon={ShieldCheck}
              title={t("No policies")}
              text={t("A policy checks values, or asks for approvals or stages.")}
            />
          ) : (
            <Table
              label={t("Policies")}
              columns={[t("Keys"), t("Checks"), t("Approvals"), t("Stages"), ""]}
            >
              {all.map((policy) => (
                <Row key={nameOf(policy)} policy={policy} onScan={setScanned} />
              ))}
            </Table>
          )
        }
      </Loaded>
      {scanned && <ScanDialog policy={scanned} onClose={() => setScanned(undefined)} />}
    </>
  );
}
