// SPDX-License-Identifier: Apache-2.0

import * as Radix from "@radix-ui/react-tabs";
import { type ReactNode } from "react";

export interface Tab {
  id: string;
  name: string;
  content: ReactNode;
}

/** Shows the first tab if `current` names none. */
export function Tabs(props: {
  tabs: Tab[];
  current?: string;
  onChange: (id: string) => void;
}): ReactNode {
  const current = props.tabs.find(({ id }) => id === props.current) ?? props.tabs[0];
  return (
    <Radix.Root className="tabs" value={current?.id} onValueChange={props.onChange}>
      <Radix.List>
        {props.tabs.map(({ id, name }) => (
          <Radix.Trigger key={id} value={id}>
            {name}
          </Radix.Trigger>
        ))}
      </Radix.List>
      {props.tabs.map(({ id, content }) => (
        <Radix.Content key={id} value={id} tabIndex={-1}>
          {content}
        </Radix.Content>
      ))}
    </Radix.Root>
  );
}
