// SPDX-License-Identifier: Apache-2.0
//
// The instances of one service. An operator's changes go into an overlay, which their clients do not write.

import { useQuery } from "@tanstack/react-query";
import { type ReactNode } from "react";
import { type Write, readKey, readKeys } from "../../api/keys";
import { mayEdit, useSession } from "../../api/session";
import { Badge, Field, Notice, Table, useFirst } from "../../components/basics";
import { Change, type DialogProps, type Fields } from "../../components/dialog";
import { Loaded } from "../../components/failure";
import { useVerdict } from "../../components/violations";
import { WriteDialog } from "../../components/write_dialog";
import { type Bytes, fromText, join, visible } from "../../data/bytes";
import { type Instance, OVERLAY, fieldsIn, instancesOf } from "../../data/instances";
import { oneKey, withPrefix } from "../../data/range";
import { t } from "../../language/translate";

const ROWS = 100;

function getsCalls({ enabled, healthy, weight }: Instance): boolean {
  return enabled && healthy && weight > 0;
}

interface OverlayDialogProps extends Omit<DialogProps, "title"> {
  instance: Instance;
  verb: string;
  danger?: boolean;
  message: string;
  changeOf: (fields: Fields) => object;
}

function OverlayDialog({ instance, changeOf, ...dialog }: OverlayDialogProps): ReactNode {
  const key = join(instance.key, OVERLAY);
  // The value is not known yet. A deletion needs the same review.
  const verdict = useVerdict({ edits: [{ key, action: "DELETE", revision: "0" }] });
  const writeOf = async (fields: Fields): Promise<Write> => {
    const old = await readKey(key);
    const value = fromText(JSON.stringify({ ...fieldsIn(old?.value), ...changeOf(fields) }));
    return { edits: [{ key, action: "PUT", revision: old?.revision ?? "0", value }] };
  };
  return (
    <WriteDialog
      {...dialog}
      title={visible(instance.address)}
      verdict={verdict}
      writeOf={writeOf}
    />
  );
}

function Actions({ instance, isLast }: { instance: Instance; isLast: boolean }): ReactNode {
  const turn = instance.enabled ? t("Take out of rotation") : t("Put into rotation");
  return (
    <div className="row">
      <Change key={turn} button={{ children: turn }}>
        <OverlayDialog
          instance={instance}
          verb={turn}
          danger={isLast}
          message={turn}
          changeOf={() => ({ enabled: !instance.enabled })}
        >
          <p>
            {t("This outlasts a restart of the instance. It ends a minute after the instance.")}
          </p>
          {isLast && <Notice tone="warn" title={t("No other instance takes calls.")} />}
        </OverlayDialog>
      </Change>
      <Change button={{ children: t("Set the weight") }}>
        <OverlayDialog
          instance={instance}
          verb={t("Save")}
          message={t("Set the weight")}
          changeOf={(fields) => ({ weight: Number(fields("weight")) })}
        >
          <Field
            label={t("Weight")}
            name="weight"
            type="number"
            min={0}
            max={10000}
            step="any"
            defaultValue={instance.weight}
            required
          />
        </OverlayDialog>
      </Change>
    </div>
  );
}

function Row({ instance, isLast }: { instance: Instance; isLast: boolean }): ReactNode {
  const session = useSession();
  const kinds = {
    session: t("Lives with its connection"),
    beat: t("Lives by its beats"),
    persistent: t("Persistent"),
  };
  return (
    <tr>
      <td>
        <span className="mono">{visible(instance.address)}</span>
        <small>
          {visible(instance.cluster)} · {kinds[instance.kind]}
        </small>
      </td>
      <td>
        <div className="row">
          {instance.healthy ? (
            <Badge tone="good">{t("Healthy")}</Badge>
          ) : (
            <Badge tone="bad">{t("Unhealthy")}</Badge>
          )}
          {!instance.enabled && <Badge tone="warn">{t("Out of rotation")}</Badge>}
        </div>
      </td>
      <td data-label={t("Weight")}>{instance.weight}</td>
      <td>
        {instance.metadata.map(([name, value]) => (
          <small key={name} className="key">
            {visible(`${name}=${value}`)}
          </small>
        ))}
      </td>
      <td>
        {mayEdit(session, oneKey(join(instance.key, OVERLAY))) && (
          <Actions instance={instance} isLast={isLast} />
        )}
      </td>
    </tr>
  );
}

export function Instances({ service }: { service: Bytes }): ReactNode {
  const query = useQuery({
    queryKey: ["keys", "instances", service],
    queryFn: async () => instancesOf(service, (await readKeys(withPrefix(service))).datums),
  });
  const [first, more] = useFirst(query.data ?? [], ROWS);
  return (
    <Loaded query={query}>
      {(all) => {
        const serving = all.filter(getsCalls);
        // An open dialog must stay with its instance while others come and go.
        const idOf = ({ key }: Instance, index: number): string =>
          `${key} ${index - all.findIndex((one) => one.key === key)}`;
        return (
          <>
            <p className="muted">
              {t("Instances: {all}. Taking calls: {serving}.", {
                all: all.length,
                serving: serving.length,
              })}
            </p>
            <Table
              label={t("Instances")}
              columns={[t("Address"), t("State"), t("Weight"), t("Metadata"), ""]}
            >
              {first.map((instance, index) => (
                <Row
                  key={idOf(instance, index)}
                  instance={instance}
                  isLast={getsCalls(instance) && serving.every(({ key }) => key === instance.key)}
                />
              ))}
            </Table>
            {more}
          </>
        );
      }}
    </Loaded>
  );
}
