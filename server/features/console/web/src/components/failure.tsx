// SPDX-License-Identifier: Apache-2.0
//
// Errors as a person needs them: what has happened, what to do, and the server's own words.

import { type UseQueryResult } from "@tanstack/react-query";
import { Component, type ReactNode, useState } from "react";
import { ApiError, Code, READ_ONLY } from "../api/call";
import { visible } from "../data/bytes";
import { t } from "../language/translate";
import { linkTo } from "../route";
import { Button, Loading, Notice } from "./basics";

const WRONG_PASSWORD = /invalid user ID or password/;

function explainForeign(message: string): [title: string, advice: string] {
  if (message.includes("CommonName")) {
    return [
      t("This member refuses your browser's certificate"),
      t(
        "It has a common name. Give the browser or the proxy a certificate without one, and log in with a password.",
      ),
    ];
  }
  if (message.startsWith("HTTP 413")) {
    return [
      t("This is too large for a proxy"),
      t("Raise its limit. In nginx, that is client_max_body_size."),
    ];
  }
  return [
    t("A proxy has answered in place of the member"),
    t(
      "Reload the page, in case the proxy wants a new log-in. It must pass on console/, v3/ and datum/v1/.",
    ),
  ];
}

function explain({ code, message }: ApiError): [title: string, advice?: ReactNode] {
  if (message.startsWith(READ_ONLY)) return [t("This server takes no writes")];
  switch (code) {
    case Code.foreignAnswer:
      return explainForeign(message);
    case Code.noAnswer:
      return [
        t("This member does not answer"),
        t("Check your network, or open the console of another member."),
      ];
    case Code.unavailable:
      return [
        t("The cluster cannot serve this now"),
        <a key="cluster" href={linkTo("cluster")}>
          {t("See what is wrong")}
        </a>,
      ];
    case Code.permissionDenied:
      if (message.includes("other origins")) {
        return [
          t("The member takes this page for one of another site"),
          t("A proxy must pass on the header X-Datum-Console."),
        ];
      }
      return [
        t("You do not have the right to do this"),
        t("An administrator can give you the right."),
      ];
    case Code.aborted:
      return [t("Somebody else was faster"), t("Nothing was written.")];
    case Code.outOfRange:
      return [t("The history does not have this moment")];
    default:
      return WRONG_PASSWORD.test(message)
        ? [t("The user name or the password is wrong")]
        : [t("The server has refused this")];
  }
}

export function Failure({ error, action }: { error: Error | null; action?: ReactNode }): ReactNode {
  if (!error) return null;
  if (!(error instanceof ApiError))
    return <Notice tone="bad" title={error.message} action={action} />;
  const [title, advice] = explain(error);
  return (
    <Notice tone="bad" title={title} action={action}>
      {advice}
      {error.code !== Code.noAnswer && !WRONG_PASSWORD.test(error.message) && (
        <code className="cause">{visible(error.message)}</code>
      )}
    </Notice>
  );
}

/** A query without an answer forgets its error while it tries again. The page must not. */
export function useLastError({
  data,
  error,
}: {
  data: unknown;
  error: Error | null;
}): Error | null {
  const [last, setLast] = useState(error);
  const current = error ?? (data === undefined ? last : null);
  if (current !== last) setLast(current);
  return current;
}

/** Shows the answer of a query. If a later call fails, the old answer stays below the error. */
export function Loaded<Data>(props: {
  query: Pick<UseQueryResult<Data>, "data" | "error"> & { refetch: () => unknown };
  children: (data: Data) => ReactNode;
}): ReactNode {
  const { data, refetch } = props.query;
  const error = useLastError(props.query);
  return (
    <>
      <Failure error={error} action={<Button onClick={() => refetch()}>{t("Try again")}</Button>} />
      {data === undefined ? !error && <Loading /> : props.children(data)}
    </>
  );
}

/** Parts of the page load later. That fails if the member is gone, or was upgraded since. */
export class Boundary extends Component<{ children: ReactNode }, { error?: Error }> {
  override state: { error?: Error } = {};

  static getDerivedStateFromError(error: Error): { error: Error } {
    return { error };
  }

  override render(): ReactNode {
    if (!this.state.error) return this.props.children;
    const reload = <Button onClick={() => location.reload()}>{t("Reload")}</Button>;
    return (
      <Notice tone="bad" title={t("This part of the console could not be shown")} action={reload}>
        <code className="cause">{this.state.error.message}</code>
      </Notice>
    );
  }
}
