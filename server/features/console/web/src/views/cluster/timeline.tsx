// SPDX-License-Identifier: Apache-2.0
//
// The roles of the last minutes, and the events behind them.

import { type ReactNode, useState } from "react";
import { type ClusterMember } from "../../api/reports";
import { Button, Card } from "../../components/basics";
import { nameById, nameOf } from "../../components/members";
import { dateAndTime, timeOfDay } from "../../language/format";
import { t } from "../../language/translate";
import { roleOf } from "./member_card";
import { type Mark, type Tracks } from "./tracks";

interface Props {
  members: ClusterMember[];
  tracks: Tracks;
  now: number;
}

const MINUTE_MS = 60_000;
const STEP_MS = 20;
const EVENTS_AT_ONCE = 8;

function Lane({ marks, from, now }: { marks: Mark[]; from: number; now: number }): ReactNode {
  const percent = (time: number): number => (100 * (Math.max(from, time) - from)) / (now - from);
  return (
    <div className="lane" aria-hidden>
      {marks.map(({ at, state }, index) => {
        const until = marks[index + 1]?.at ?? now;
        if (until < from) return null;
        const [role, tone] = roleOf(state);
        const about = state ? `${t(role)} · ${t("Term")} ${state.term ?? 0}` : t(role);
        const style = { left: `${percent(at)}%`, width: `${percent(until) - percent(at)}%` };
        return (
          <span
            key={index}
            className={`tone-${tone}`}
            style={style}
            title={`${timeOfDay(at)} ${about}`}
          />
        );
      })}
    </div>
  );
}

export function Timeline({ members, tracks, now }: Props): ReactNode {
  const [minutes, setMinutes] = useState(5);
  const from = now - minutes * MINUTE_MS;
  const span = (
    <select
      aria-label={t("Time span")}
      value={minutes}
      onChange={({ target }) => setMinutes(Number(target.value))}
    >
      {[1, 5, 30].map((choice) => (
        <option key={choice} value={choice}>
          {t("{count} min", { count: choice })}
        </option>
      ))}
    </select>
  );
  return (
    <Card title={t("Timeline")} actions={span}>
      <div className="lanes">
        {members.map(({ source }) => (
          <div key={source.id}>
            <span>{nameOf(source)}</span>
            <Lane
              marks={source.outcome === "TOO_OLD" ? [] : (tracks.get(source.id)?.marks ?? [])}
              from={from}
              now={now}
            />
          </div>
        ))}
        <div>
          <span />
          <p className="axis">
            <span>{timeOfDay(from)}</span>
            <span>{timeOfDay((from + now) / 2)}</span>
            <span>{t("now")}</span>
          </p>
        </div>
      </div>
      <ul className="legend">
        {[{ role: "LEADER" } as const, {}, { role: "CANDIDATE" } as const, undefined]
          .map(roleOf)
          .map(([role, tone]) => (
            <li key={role}>
              <i className={`dot tone-${tone}`} />
              {t(role)}
            </li>
          ))}
      </ul>
    </Card>
  );
}

function sentence(
  { kind, state = {} }: Mark,
  before: Mark | undefined,
  self: string,
  members: ClusterMember[],
): string {
  const values = {
    name: nameById(members, self),
    term: state.term ?? "0",
    leader: nameById(members, state.leader),
    candidate: nameById(members, state.voted_for),
  };
  if (kind === "silent") return t("{name} does not answer", values);
  if (kind === "back") return t("{name} answers again", values);
  if (kind === "start") return t("{name} starts in term {term}", values);
  if (state.role === "LEADER") return t("{name} wins the election of term {term}", values);
  if (state.role === "CANDIDATE") return t("{name} starts an election for term {term}", values);
  if (state.role === "PRE_CANDIDATE")
    return t("{name} has no leader, and asks for pre-votes", values);
  if (state.leader) return t("{name} follows {leader} in term {term}", values);
  const old = before?.state;
  if (state.voted_for && (state.voted_for !== old?.voted_for || state.term !== old.term)) {
    return t("{name} votes for {candidate} in term {term}", values);
  }
  return old?.role === "LEADER"
    ? t("{name} steps down", values)
    : t("{name} knows no leader in term {term}", values);
}

/** The members' times are less exact than an election is short, so its later steps count later. */
function placeOf({ at, kind, state }: Mark): number {
  if (kind !== "event" || !state) return at;
  const step =
    state.role === "LEADER" ? 2 : state.role ? 0 : state.leader ? 3 : state.voted_for ? 1 : 0;
  return at + step * STEP_MS;
}

export function Events({ members, tracks, now }: Props): ReactNode {
  const [limit, setLimit] = useState(EVENTS_AT_ONCE);
  const events = members
    .filter(({ source }) => source.outcome !== "TOO_OLD")
    .flatMap(({ source: { id } }) =>
      (tracks.get(id)?.marks ?? []).map((mark, index, marks) => ({
        id,
        mark,
        before: marks[index - 1],
      })),
    )
    .sort((left, right) => placeOf(left.mark) - placeOf(right.mark))
    .reverse();
  const isToday = (time: number): boolean =>
    new Date(time).toDateString() === new Date(now).toDateString();
  return (
    <Card title={t("Elections")}>
      <ol className="events">
        {events.slice(0, limit).map(({ id, mark, before }, index) => (
          <li key={index}>
            <time className="mono muted">
              {isToday(mark.at) ? timeOfDay(mark.at) : dateAndTime(mark.at)}
            </time>
            <i className={`dot tone-${roleOf(mark.state)[1]}`} />
            {sentence(mark, before, id, members)}
          </li>
        ))}
      </ol>
      {events.length > limit && (
        <Button onClick={() => setLimit(limit + 50)}>{t("Show more")}</Button>
      )}
    </Card>
  );
}
