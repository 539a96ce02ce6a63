// SPDX-License-Identifier: Apache-2.0
//
// The changes of a key or prefix, and the keys among them that are deleted now.

import { useInfiniteQuery } from "@tanstack/react-query";
import { GitCompareArrows, History, Trash2, Undo2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { type Datum, PAGES, type Review, readHistory, rowsOf } from "../../api/keys";
import { mayEdit, useSession } from "../../api/session";
import { Badge, Button, Checkbox, Empty, KeyLink, Table } from "../../components/basics";
import { shownStrategy } from "../../components/delivery";
import { Loaded } from "../../components/failure";
import { type Bytes, visible } from "../../data/bytes";
import { type KeyRange, oneKey, prefixOf } from "../../data/range";
import { dateAndTime } from "../../language/format";
import { t } from "../../language/translate";
import { Comparison, revisionBefore } from "./comparison";
import { Rollback } from "./rollback";

const UNFOLDED_MAX = 5;

/** Gives its child the changes that are read so far, newest first. */
function WithHistory(props: {
  range: KeyRange;
  children: (changes: Datum[], isAll: boolean) => ReactNode;
}): ReactNode {
  const query = useInfiniteQuery({
    ...PAGES,
    queryKey: ["keys", "history", props.range],
    queryFn: ({ pageParam }) => readHistory(props.range, pageParam),
    gcTime: 0,
  });
  const compactedAt = query.data?.pages.at(-1)?.compactedAt;
  return (
    <>
      <Loaded query={query}>{() => props.children(rowsOf(query), !query.hasNextPage)}</Loaded>
      {query.hasNextPage && (
        <Button disabled={query.isFetchingNextPage} onClick={() => void query.fetchNextPage()}>
          {t("Look further back")}
        </Button>
      )}
      {!query.hasNextPage && compactedAt && (
        <p className="muted">
          {t(
            "Up to revision {revision} the history is compacted, except where a retention rule keeps it.",
            { revision: compactedAt },
          )}
        </p>
      )}
    </>
  );
}

function RolledOut({ stages, bake_ms, canaries = 0, promoted_stages }: Review): ReactNode {
  if (!stages) return null;
  const facts = [
    t("Rolled out: {stages}", { stages: shownStrategy({ stages, bake_ms }) }),
    t("Canaries: {count}", { count: canaries }),
    promoted_stages && t("Stages promoted early: {count}", { count: promoted_stages }),
  ];
  return <small>{facts.filter(Boolean).join(" · ")}</small>;
}

function WhoAndWhy({ change }: { change: Datum }): ReactNode {
  const { proposal, approvers, bypass_reason } = change.review ?? {};
  return (
    <>
      <td className="muted">{change.time > 0 ? dateAndTime(change.time) : "–"}</td>
      <td className="who">
        {visible(change.user) || "–"}
        {approvers && (
          <small>{t("approved by {users}", { users: approvers.map(visible).join(", ") })}</small>
        )}
      </td>
      <td className="message">
        {visible(change.message)}
        {proposal && <small>{t("Proposal {id}", { id: proposal })}</small>}
        <RolledOut {...change.review} />
        {bypass_reason && (
          <small>
            <Badge tone="warn">{t("Review bypassed")}</Badge>
            <br />
            {visible(bypass_reason)}
          </small>
        )}
      </td>
    </>
  );
}

function Kind({ change }: { change: Datum }): ReactNode {
  if (change.deleted) return <Badge tone="bad">{t("Deleted")}</Badge>;
  return change.version === "1" ? (
    <Badge tone="good">{t("Created")}</Badge>
  ) : (
    <Badge tone="info">{t("Changed")}</Badge>
  );
}

function isSame(left: Datum, right: Datum): boolean {
  return left.key === right.key && left.revision === right.revision;
}

type Revision = [Datum, ...Datum[]];

function byRevision(changes: Datum[]): Revision[] {
  const revisions: Revision[] = [];
  for (const change of changes) {
    const last = revisions.at(-1);
    if (last?.[0].revision === change.revision) last.push(change);
    else revisions.push([change]);
  }
  return revisions;
}

/** A large revision is folded, so that it does not push the others out of sight. */
function RevisionKeys(props: { items: ReactNode[]; mayHaveMore: boolean }): ReactNode {
  const count = props.items.length;
  const list = <ul className="revision-keys">{props.items}</ul>;
  if (count <= UNFOLDED_MAX) return list;
  return (
    <details>
      <summary>
        {t(props.mayHaveMore ? "At least {count} keys" : "{count} keys", { count })}
      </summary>
      {list}
    </details>
  );
}

export function Changes({ range }: { range: KeyRange }): ReactNode {
  const session = useSession();
  const [picked, setPicked] = useState<Datum[]>([]);
  // A dialog belongs to the list and not to a row, because new changes push rows out.
  const [dialog, setDialog] = useState<ReactNode>();
  const close = (): void => setDialog(undefined);
  // Among all keys, one click must not roll back the whole store.
  const isWholeStore = Boolean(range.end) && !prefixOf(range);
  const pick = (change: Datum, isPicked: boolean): void =>
    setPicked(
      isPicked ? [...picked.slice(-1), change] : picked.filter((one) => !isSame(one, change)),
    );
  const [older, newer] = [...picked].sort((a, b) =>
    Number(BigInt(a.revision) - BigInt(b.revision)),
  );

  const boxOf = (change: Datum, label: ReactNode): ReactNode => (
    <Checkbox
      label={label}
      checked={picked.some((one) => isSame(one, change))}
      onChange={({ target }) => pick(change, target.checked)}
    />
  );
  const differenceOf = (change: Datum): ReactNode => (
    <Button
      kind="quiet"
      icon={GitCompareArrows}
      label={t("Show this change")}
      onClick={() => setDialog(<Comparison newer={change} onClose={close} />)}
    />
  );
  const rollbackOf = (change: Datum, scope: KeyRange, isNewest: boolean): ReactNode => {
    const undoesDeletion = change.deleted && !scope.end;
    const revision = undoesDeletion ? revisionBefore(change) : change.revision;
    return (
      mayEdit(session, scope) && (
        <Button
          kind="quiet"
          icon={Undo2}
          disabled={isNewest && !undoesDeletion}
          label={undoesDeletion ? t("Undo the deletion") : t("Roll back to this revision")}
          onClick={() =>
            setDialog(
              <Rollback
                range={scope}
                to={{ revision }}
                undoesDeletion={undoesDeletion}
                onClose={close}
              />,
            )
          }
        />
      )
    );
  };
  const rowOf = (changes: Revision, isNewest: boolean, mayHaveMore: boolean): ReactNode => {
    const [first] = changes;
    const itemOf = (change: Datum): ReactNode => (
      <li key={change.key}>
        {boxOf(change, <Kind change={change} />)}
        <KeyLink name={change.key} />
        {differenceOf(change)}
        {isWholeStore && rollbackOf(change, oneKey(change.key), isNewest)}
      </li>
    );
    return (
      <tr key={first.revision}>
        <td className="tight mono">{range.end ? first.revision : boxOf(first, first.revision)}</td>
        {range.end ? (
          <td>
            <RevisionKeys items={changes.map(itemOf)} mayHaveMore={mayHaveMore} />
          </td>
        ) : (
          <td className="tight">
            <Kind change={first} />
          </td>
        )}
        <WhoAndWhy change={first} />
        <td className="actions">
          {!range.end && differenceOf(first)}
          {!isWholeStore && rollbackOf(first, range, isNewest)}
        </td>
      </tr>
    );
  };

  const columns = [
    t("Revision"),
    range.end ? t("Keys") : t("Event"),
    t("Time"),
    t("User"),
    t("Message"),
    "",
  ];
  return (
    <>
      <WithHistory range={range}>
        {(changes, isAll) =>
          changes.length === 0 ? (
            <Empty
              icon={History}
              title={isAll ? t("No changes") : t("Nothing found so far")}
              text={t("Each change appears here with its time, user and message.")}
            />
          ) : (
            <>
              <div className="toolbar">
                <span className="muted">{t("Tick two versions to see them side by side.")}</span>
                <Button
                  icon={GitCompareArrows}
                  disabled={!newer}
                  onClick={() =>
                    newer && setDialog(<Comparison older={older} newer={newer} onClose={close} />)
                  }
                >
                  {t("Compare")}
                </Button>
              </div>
              <Table label={t("Changes")} columns={columns}>
                {byRevision(changes).map((revision, index, { length }) =>
                  rowOf(revision, index === 0, !isAll && index === length - 1),
                )}
              </Table>
            </>
          )
        }
      </WithHistory>
      {dialog}
    </>
  );
}

function stillDeleted(changes: Datum[]): Datum[] {
  const newest = new Map<Bytes, Datum>();
  for (const change of changes) if (!newest.has(change.key)) newest.set(change.key, change);
  return [...newest.values()].filter((change) => change.deleted);
}

export function DeletedKeys({ range }: { range: KeyRange }): ReactNode {
  const session = useSession();
  const [undone, setUndone] = useState<Datum>();
  const tableOf = (deletions: Datum[], isAll: boolean): ReactNode =>
    deletions.length === 0 ? (
      <Empty
        icon={Trash2}
        title={isAll ? t("No deleted keys") : t("Nothing found so far")}
        text={t("You can restore a deleted key as long as the history has it.")}
      />
    ) : (
      <Table label={t("Deleted keys")} columns={[t("Key"), t("Time"), t("User"), t("Message"), ""]}>
        {deletions.map((change) => (
          <tr key={change.key}>
            <td>
              <KeyLink name={change.key} />
            </td>
            <WhoAndWhy change={change} />
            <td className="actions">
              {mayEdit(session, oneKey(change.key)) && (
                <Button icon={Undo2} onClick={() => setUndone(change)}>
                  {t("Restore")}
                </Button>
              )}
            </td>
          </tr>
        ))}
      </Table>
    );
  return (
    <>
      <WithHistory range={range}>
        {(changes, isAll) => tableOf(stillDeleted(changes), isAll)}
      </WithHistory>
      {undone && (
        <Rollback
          range={oneKey(undone.key)}
          to={{ revision: revisionBefore(undone) }}
          undoesDeletion
          onClose={() => setUndone(undefined)}
        />
      )}
    </>
  );
}
