// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import { type ReactNode } from "react";
import { type ArchiveStatus, modeOf, useArchive } from "../../api/archive";
import { queries } from "../../api/queries";
import { type Cluster, readCluster } from "../../api/reports";
import { Card, Fact, Notice, Page } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { nameOf } from "../../components/members";
import { hexId, timeOfDay } from "../../language/format";
import { t } from "../../language/translate";
import { diagnose } from "./diagnosis";
import { MemberCard } from "./member_card";
import { Events, Timeline } from "./timeline";
import { type Tracks, followAll } from "./tracks";

interface Observation {
  cluster: Cluster;
  readAt: number;
  tracks: Tracks;
}

const POLL_MS = 1000;
const QUERY_KEY = ["cluster"];

async function observe(): Promise<Observation> {
  const cluster = await readCluster();
  const readAt = Date.now();
  return {
    cluster,
    readAt,
    tracks: followAll(queries.getQueryData<Observation>(QUERY_KEY)?.tracks, cluster, readAt),
  };
}

/** Links to the other members' consoles, for when the member that served the page is gone. */
function OtherConsoles({ cluster, readAt }: Observation): ReactNode {
  const others = (cluster.members ?? []).flatMap(({ source, client_urls = [] }) => {
    const url = client_urls.find((one) => /^https?:\/\//.test(one));
    return url && source.id !== cluster.member_id ? [{ source, url }] : [];
  });
  return (
    <Notice tone="info" title={t("This is the report of {time}", { time: timeOfDay(readAt) })}>
      <div className="row">
        {others.map(({ source, url }) => (
          <a key={source.id} href={`${url}/console/#/cluster`}>
            {t("Open the console of {name}", { name: nameOf(source) })}
          </a>
        ))}
      </div>
    </Notice>
  );
}

function Members({ isCurrent, ...observation }: Observation & { isCurrent: boolean }): ReactNode {
  const { cluster, readAt, tracks } = observation;
  const members = cluster.members ?? [];
  return (
    <>
      {isCurrent ? (
        diagnose(members).map(({ tone, title, advice }, index) => (
          <Notice key={index} tone={tone} title={title}>
            {advice}
          </Notice>
        ))
      ) : (
        <OtherConsoles {...observation} />
      )}
      <div className={`members ${isCurrent ? "" : "outdated"}`}>
        {members.map((member) => (
          <MemberCard
            key={member.source.id}
            member={member}
            members={members}
            servesPage={member.source.id === cluster.member_id}
            readAt={readAt}
            isCurrent={isCurrent}
          />
        ))}
      </div>
      <div className="columns">
        <Timeline members={members} tracks={tracks} now={readAt} />
        <Events members={members} tracks={tracks} now={readAt} />
      </div>
    </>
  );
}

function MembersPage(): ReactNode {
  const query = useQuery({ queryKey: QUERY_KEY, queryFn: observe, refetchInterval: POLL_MS });
  const id = query.data?.cluster.cluster_id;
  return (
    <Page title={t("Cluster")} about={id && t("Cluster {id}", { id: hexId(id) })}>
      <Loaded query={query}>
        {(observation) => <Members {...observation} isCurrent={!query.error} />}
      </Loaded>
    </Page>
  );
}

/** A standby runs no Raft node, so it has no members and no elections. */
function StandbyCard({ revision = "0", timeline }: ArchiveStatus): ReactNode {
  return (
    <Card title={t("Standby")}>
      <p className="muted">
        {t(
          "This server follows an archive, and needs no leader. “datumctl standby promote” makes it a cluster.",
        )}
      </p>
      <dl className="pairs">
        <Fact name={t("Applied")}>{t("revision {revision}", { revision })}</Fact>
        <Fact name={t("Timeline")}>{timeline ?? "–"}</Fact>
      </dl>
    </Card>
  );
}

export function ClusterView(): ReactNode {
  const { data: archive } = useArchive({ live: true });
  if (modeOf(archive) !== "standby") return <MembersPage />;
  return (
    <Page title={t("Cluster")}>
      <div className="columns">
        <StandbyCard {...archive} />
      </div>
    </Page>
  );
}
