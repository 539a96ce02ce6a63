// SPDX-License-Identifier: Apache-2.0
//
// Chooses the prefix that a view works on.

import { type ReactNode } from "react";
import { type Session, useSession } from "../api/session";
import { type Bytes, NO_BYTES, fromText, join, shown } from "../data/bytes";
import { prefixOf } from "../data/range";
import { t } from "../language/translate";
import { Button, Field } from "./basics";
import { fieldsOf } from "./dialog";

function ownPrefixes(session: Session): Bytes[] {
  return session.readable.flatMap((range) => prefixOf(range) ?? []);
}

/** For an administrator it is empty, and so means all keys. */
export function usualPrefix(session: Session): Bytes {
  return ownPrefixes(session)[0] ?? NO_BYTES;
}

/** The bytes that a person means. What the field has offered may have escapes. */
export function typedKey(text: string, offered: Bytes): Bytes {
  const start = shown(offered);
  return text.startsWith(start)
    ? join(offered, fromText(text.slice(start.length)))
    : fromText(text);
}

export function PrefixField(props: {
  label?: string;
  prefix: Bytes;
  onChange: (prefix: Bytes) => void;
}): ReactNode {
  const { prefix, onChange } = props;
  const others = ownPrefixes(useSession()).filter((own) => own && own !== prefix);
  const take = (form: HTMLFormElement | null): void => {
    if (form) onChange(typedKey(fieldsOf(form)("prefix"), prefix));
  };
  return (
    <form
      className="prefix-field"
      onSubmit={(event) => {
        event.preventDefault();
        take(event.currentTarget);
      }}
    >
      <Field
        label={props.label ?? t("Prefix")}
        name="prefix"
        className="mono"
        placeholder={t("All keys")}
        // A new key would take the focus away.
        ref={(input) => {
          if (input && input !== document.activeElement) input.value = shown(prefix);
        }}
        onBlur={(event) => take(event.currentTarget.form)}
      />
      {others.slice(0, 8).map((own) => (
        <Button key={own} onClick={() => onChange(own)}>
          {shown(own)}
        </Button>
      ))}
    </form>
  );
}
