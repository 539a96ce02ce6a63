// SPDX-License-Identifier: Apache-2.0
//
// The choice of a namespace or a group.

import { type ReactNode } from "react";
import { Button, Choice } from "../../components/basics";
import { type Bytes, shown } from "../../data/bytes";
import { t } from "../../language/translate";
import { type useFolder } from "../keys/tree";

export function More({ query }: { query: ReturnType<typeof useFolder> }): ReactNode {
  return (
    query.hasNextPage && (
      <Button onClick={() => void query.fetchNextPage()}>{t("Show more")}</Button>
    )
  );
}

export function Names(props: {
  label: string;
  names: Bytes[];
  value: Bytes;
  onChange: (name: Bytes) => void;
}): ReactNode {
  return (
    <Choice
      label={props.label}
      value={props.value}
      onChange={({ target }) => props.onChange(target.value as Bytes)}
    >
      {[...new Set([...props.names, props.value])].sort().map((name) => (
        <option key={name} value={name}>
          {shown(name)}
        </option>
      ))}
    </Choice>
  );
}

export function usual(names: Bytes[], wanted: string): Bytes | undefined {
  return names.find((name) => name === wanted) ?? names[0];
}
