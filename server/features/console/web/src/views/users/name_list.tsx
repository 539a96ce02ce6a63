// SPDX-License-Identifier: Apache-2.0
//
// A table of users or roles. Each row makes a call of its own, so it shows a few at a time.

import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { Table, useFirst } from "../../components/basics";
import { Loaded } from "../../components/failure";
import { t } from "../../language/translate";

const ROWS_AT_ONCE = 25;

export function NameList(props: {
  label: string;
  columns: string[];
  read: () => Promise<string[]>;
  Row: (props: { name: string }) => ReactNode;
  add: ReactNode;
  empty: ReactNode;
}): ReactNode {
  const query = useQuery({ queryKey: ["names", props.label], queryFn: props.read });
  const [filter, setFilter] = useState("");
  const names =
    query.data?.filter((name) => name.toLowerCase().includes(filter.toLowerCase())) ?? [];
  const [first, more] = useFirst(names, ROWS_AT_ONCE);
  return (
    <>
      <div className="toolbar">
        <input
          type="search"
          aria-label={t("Filter by name")}
          placeholder={t("Filter by name")}
          onChange={({ target }) => setFilter(target.value)}
        />
        {props.add}
      </div>
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            props.empty
          ) : (
            <Table label={props.label} columns={props.columns}>
              {first.map((name) => (
                <props.Row key={name} name={name} />
              ))}
            </Table>
          )
        }
      </Loaded>
      {more}
    </>
  );
}
