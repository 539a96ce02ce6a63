// SPDX-License-Identifier: Apache-2.0
//
// Nacos's configurations by namespace and group. They are keys, so the other views edit them.

import { useQuery } from "@tanstack/react-query";
import { Boxes } from "lucide-react";
import { type ReactNode } from "react";
import { readKey, rowsOf } from "../../api/keys";
import { useLiveKeys } from "../../api/live";
import { mayEdit, useSession } from "../../api/session";
import { Badge, Empty, Page, Table } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { type Bytes, join, shown, slice, toText, visible } from "../../data/bytes";
import { oneKey } from "../../data/range";
import { t } from "../../language/translate";
import { goTo, linkTo, useRoute } from "../../route";
import { useFolder } from "../keys/tree";
import { BETA, BetaActions, betaIn } from "./beta";
import { More, Names, usual } from "./choices";

const CONFIGS = "/nacos/config/" as Bytes;
const NAMESPACES = "/nacos/namespace/" as Bytes;
const TAG = "+tag.";

// The server's rule (common/nacos/layout.h). Clients cannot ask for other keys.
const LEGAL_NAME = /^(?!\.\.?$)[\p{L}\p{Nd}_.:-]{1,256}$/u;

function namesIn(
  query: ReturnType<typeof useFolder>,
  prefix: Bytes,
  kind: "folders" | "keys",
): Bytes[] {
  return rowsOf(query)
    .filter(({ isFolder }) => isFolder === (kind === "folders"))
    .map(({ key, isFolder }) => slice(key, prefix.length, isFolder ? -1 : undefined))
    .filter((name) => LEGAL_NAME.test(toText(name)?.split("+")[0] ?? ""));
}

function BetaBadge({ name }: { name: Bytes }): ReactNode {
  const key = join(name, BETA);
  const beta = betaIn(
    useQuery({ queryKey: ["keys", "datum", key], queryFn: () => readKey(key) }).data,
  );
  return <Badge tone="warn">{t("Beta for {ips}", { ips: visible(beta?.ips ?? "…") })}</Badge>;
}

function Configs({ group }: { group: Bytes }): ReactNode {
  const session = useSession();
  const query = useFolder(group, "/");
  const suffixes = new Map<Bytes, string[]>();
  for (const name of namesIn(query, group, "keys")) {
    const dataId = slice(name, 0, `${name}+`.indexOf("+"));
    suffixes.set(dataId, [...(suffixes.get(dataId) ?? []), name.slice(dataId.length)]);
  }
  const empty = new Set(
    rowsOf(query)
      .filter((row) => !row.hasContent)
      .map((row) => row.key),
  );
  const rowOf = ([dataId, present]: [Bytes, string[]]): ReactNode => {
    const key = join(group, dataId);
    return (
      <tr key={dataId}>
        <td>
          <a className="key" href={linkTo("keys", { key })}>
            {shown(dataId)}
          </a>
        </td>
        <td>
          <div className="row">
            {present.includes("") &&
              (empty.has(key) ? (
                <Badge tone="warn">{t("Empty: clients find nothing")}</Badge>
              ) : (
                <Badge tone="good">{t("Published")}</Badge>
              ))}
            {present.includes(BETA) && <BetaBadge name={key} />}
            {present
              .filter((suffix) => suffix.startsWith(TAG))
              .map((suffix) => (
                <Badge key={suffix} tone="info">
                  {t("Tag {tag}", { tag: shown(suffix.slice(TAG.length) as Bytes) })}
                </Badge>
              ))}
          </div>
        </td>
        <td className="tight">
          <a href={linkTo("keys", { key, tab: "watchers" })}>{t("Who has it")}</a>
        </td>
        <td>
          {mayEdit(session, oneKey(join(key, BETA))) && (
            <BetaActions name={key} exists={present.includes(BETA)} />
          )}
        </td>
      </tr>
    );
  };
  return (
    <>
      <Loaded query={query}>
        {() => (
          <Table
            label={t("Configuration")}
            columns={["Data ID", t("Releases"), t("Listeners"), ""]}
          >
            {[...suffixes].map(rowOf)}
          </Table>
        )}
      </Loaded>
      <More query={query} />
    </>
  );
}

function prefixOf(...names: string[]): Bytes {
  return `${CONFIGS}${names.join("/")}/` as Bytes;
}

export function NacosView(): ReactNode {
  useLiveKeys(useSession().readable);
  const [chosenNamespace, chosenGroup] = (useRoute().prefix?.slice(CONFIGS.length).split("/") ??
    []) as Bytes[];
  const used = useFolder(CONFIGS, "/");
  const declared = useFolder(NAMESPACES, "/");
  const namespace =
    chosenNamespace || (usual(namesIn(used, CONFIGS, "folders"), "public") ?? ("public" as Bytes));
  const groups = useFolder(prefixOf(namespace), "/");
  const groupNames = namesIn(groups, prefixOf(namespace), "folders");
  const group = chosenGroup || usual(groupNames, "DEFAULT_GROUP");
  return (
    <Page title={t("Nacos")} about={t("What Nacos's clients see, by namespace and group.")}>
      <div className="toolbar">
        <Names
          label={t("Namespace")}
          names={[...namesIn(used, CONFIGS, "folders"), ...namesIn(declared, NAMESPACES, "keys")]}
          value={namespace}
          onChange={(name) => goTo("nacos", { prefix: prefixOf(name) })}
        />
        <More query={used} />
        {group && (
          <Names
            label={t("Group")}
            names={groupNames}
            value={group}
            onChange={(name) => goTo("nacos", { prefix: prefixOf(namespace, name) })}
          />
        )}
        <More query={groups} />
      </div>
      <Loaded query={groups}>
        {() =>
          group ? (
            <Configs group={prefixOf(namespace, group)} />
          ) : (
            <Empty
              icon={Boxes}
              title={t("No configurations in this namespace")}
              text={t("Publish one with a client, or run “datumctl nacos import”.")}
            />
          )
        }
      </Loaded>
    </Page>
  );
}
