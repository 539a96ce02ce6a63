// SPDX-License-Identifier: Apache-2.0
//
// What the search finds. Keys that begin with the text come at once, however many keys there are.
// Otherwise the server must read names and values, and does so in pages.

import { useInfiniteQuery } from "@tanstack/react-query";
import { SearchX } from "lucide-react";
import { type ReactNode } from "react";
import { PAGES, rowsOf, search } from "../../api/keys";
import { Button, Empty } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { type Bytes, fromText, shown, toArray, visible } from "../../data/bytes";
import { t } from "../../language/translate";
import { linkTo } from "../../route";
import { Tree, useFolder } from "./tree";

function Marked({ text, wanted }: { text: string; wanted: string }): ReactNode {
  const lower = (any: string): string => any.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const at = lower(text).indexOf(lower(wanted));
  if (at < 0) return text;
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, at + wanted.length)}</mark>
      {text.slice(at + wanted.length)}
    </>
  );
}

export function SearchResults(props: {
  text: string;
  separator: string;
  selected?: Bytes;
}): ReactNode {
  const { text, separator, selected } = props;
  const begins = Boolean(useFolder(fromText(text), separator).data?.pages[0]?.rows.length);
  // A search is too much work to repeat after each change.
  const query = useInfiniteQuery({
    ...PAGES,
    queryKey: ["search", text],
    queryFn: ({ pageParam, signal }) => search(text, pageParam, signal),
    gcTime: 0,
  });
  const hits = rowsOf(query);
  return (
    <div className="listing">
      {begins && (
        <>
          <h2>{t("Keys that begin like this")}</h2>
          <Tree key={text} root={fromText(text)} separator={separator} selected={selected} />
          <h2>{t("In names and values")}</h2>
        </>
      )}
      <Loaded query={query}>
        {() =>
          hits.length === 0 ? (
            <Empty
              icon={SearchX}
              title={query.hasNextPage ? t("Nothing found so far") : t("Nothing found")}
            />
          ) : (
            <ul className="hits" aria-label={t("In names and values")}>
              {hits.map(({ key, line, excerpt }) => (
                <li key={key}>
                  <a href={linkTo("keys", { key })} aria-current={key === selected}>
                    <span className="key">
                      <Marked text={shown(key)} wanted={text} />
                    </span>
                    {line > 0 && (
                      <small className="mono">
                        {line}:{" "}
                        <Marked
                          text={visible(new TextDecoder().decode(toArray(excerpt)).trim())}
                          wanted={text}
                        />
                      </small>
                    )}
                  </a>
                </li>
              ))}
            </ul>
          )
        }
      </Loaded>
      {query.hasNextPage && (
        <Button disabled={query.isFetching} onClick={() => void query.fetchNextPage()}>
          {t("Search further")}
        </Button>
      )}
    </div>
  );
}
