// SPDX-License-Identifier: Apache-2.0
//
// Asks who the person is, and shows the log-in or the view that the URL names.

import { useQuery } from "@tanstack/react-query";
import { Compass, Lock } from "lucide-react";
import { type ReactNode, Suspense, useEffect, useMemo } from "react";
import { modeOf, useArchive } from "./api/archive";
import { Code, hasCode } from "./api/call";
import { sessionNumber } from "./api/credentials";
import { queries } from "./api/queries";
import { type Rights, type Session, SessionContext, readSession } from "./api/session";
import { Empty, Loading, Notice } from "./components/basics";
import { Boundary, Loaded, useLastError } from "./components/failure";
import { Toast } from "./components/toast";
import { shown } from "./data/bytes";
import { useStore } from "./data/store";
import { chosenLanguage, locale, t } from "./language/translate";
import { LABEL } from "./page";
import { linkTo, useRoute } from "./route";
import { Shell } from "./shell";
import { VIEWS } from "./views/all";
import { keepDraftsOf } from "./views/keys/drafts";
import { LogIn } from "./views/log_in";

function CurrentView({ session }: { session: Session }): ReactNode {
  const route = useRoute();
  const view = VIEWS.find(({ id }) => id === route.view);
  const title = [LABEL, route.key && shown(route.key), view && t(view.name), "Datum"]
    .filter(Boolean)
    .join(" · ");
  useEffect(() => {
    document.title = title;
  }, [title]);
  if (view && (session.isAdmin || !view.needsAdmin)) {
    return (
      <Boundary key={view.id}>
        <Suspense fallback={<Loading />}>
          <view.Component />
        </Suspense>
      </Boundary>
    );
  }
  return (
    <Empty
      icon={view ? Lock : Compass}
      title={view ? t("Only administrators can see this page") : t("There is no such page")}
    >
      <a href={linkTo("keys")}>{t("Go to the configuration")}</a>
    </Empty>
  );
}

function Inside({ rights }: { rights: Rights }): ReactNode {
  const { data: archive, isFetched } = useArchive();
  const mode = modeOf(archive);
  const session = useMemo(() => ({ ...rights, mode }), [rights, mode]);
  useEffect(() => {
    keepDraftsOf(session.user);
    // The next person must not see what this one has read.
    return () => queries.removeQueries({ predicate: ({ queryKey }) => queryKey[0] !== "session" });
  }, [session.user]);
  return (
    <SessionContext value={session}>
      <Shell>{isFetched ? <CurrentView session={session} /> : <Loading />}</Shell>
    </SessionContext>
  );
}

export function App(): ReactNode {
  const language = useStore(chosenLanguage);
  useEffect(() => {
    document.documentElement.lang = locale();
  }, [language]);
  const query = useQuery({
    queryKey: ["session", useStore(sessionNumber)],
    queryFn: readSession,
    gcTime: 0,
  });
  const session = query.data;
  const error = useLastError(query);
  if (!session) {
    return (
      <main className="entrance">
        {hasCode(error, Code.unavailable) ? (
          <Notice tone="bad" title={t("This member has no quorum")}>
            {t(
              "It cannot tell who may log in until it reaches a majority of the members. Start them, or mend the network. This page goes on by itself.",
            )}
          </Notice>
        ) : (
          <Loaded query={query}>{() => null}</Loaded>
        )}
      </main>
    );
  }
  // With the language as their key, all components translate their phrases again.
  return (
    <>
      {session.authEnabled && !session.user ? (
        <LogIn key={language} />
      ) : (
        <Inside key={`${locale()} ${session.user}`} rights={session} />
      )}
      <Toast />
    </>
  );
}
