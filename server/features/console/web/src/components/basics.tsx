// SPDX-License-Identifier: Apache-2.0
//
// The small parts that all views use.

import { CircleAlert, CircleCheck, Info, type LucideIcon, TriangleAlert } from "lucide-react";
import { type ComponentProps, type ReactNode, useId, useRef, useState } from "react";
import { type Bytes, shown } from "../data/bytes";
import { t } from "../language/translate";
import { LABEL, LABEL_COLOR } from "../page";
import { linkTo } from "../route";

export type Tone = "plain" | "good" | "warn" | "bad" | "info";

interface ButtonProps extends ComponentProps<"button"> {
  icon?: LucideIcon;
  kind?: "plain" | "primary" | "danger" | "quiet";
  /** For a button that shows only its icon. */
  label?: string;
}

export function Button({
  icon: Icon,
  kind = "plain",
  label,
  children,
  ...rest
}: ButtonProps): ReactNode {
  const className = `button ${kind} ${children ? "" : "square"}`;
  return (
    <button type="button" className={className} aria-label={label} title={label} {...rest}>
      {Icon && <Icon />}
      {children}
    </button>
  );
}

interface FileButtonProps extends ButtonProps {
  chooses?: "file" | "files" | "folder";
  onFiles: (files: File[]) => void;
}

export function FileButton({ chooses = "file", onFiles, ...rest }: FileButtonProps): ReactNode {
  const input = useRef<HTMLInputElement>(null);
  return (
    <>
      <Button {...rest} onClick={() => input.current?.click()} />
      <input
        ref={input}
        type="file"
        hidden
        multiple={chooses === "files"}
        {...(chooses === "folder" && { webkitdirectory: "" })}
        onChange={({ target }) => {
          const files = [...(target.files ?? [])];
          // Otherwise the same file could not be chosen again.
          target.value = "";
          if (files.length > 0) onFiles(files);
        }}
      />
    </>
  );
}

export function download(name: string, content: Uint8Array<ArrayBuffer>): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

export function Badge({
  tone = "plain",
  children,
}: {
  tone?: Tone;
  children: ReactNode;
}): ReactNode {
  return <span className={`badge tone-${tone}`}>{children}</span>;
}

const ICONS = { plain: Info, info: Info, good: CircleCheck, warn: TriangleAlert, bad: CircleAlert };

export function Notice(props: {
  tone: Tone;
  title: string;
  children?: ReactNode;
  action?: ReactNode;
}): ReactNode {
  const Icon = ICONS[props.tone];
  return (
    <div className={`notice tone-${props.tone}`} role={props.tone === "bad" ? "alert" : "status"}>
      <Icon />
      <div className="notice-text">
        <strong>{props.title}</strong>
        {props.children && <div>{props.children}</div>}
      </div>
      {props.action}
    </div>
  );
}

export function Empty(props: {
  icon: LucideIcon;
  title: string;
  text?: string;
  children?: ReactNode;
}): ReactNode {
  return (
    <div className="empty">
      <span className="empty-icon">
        <props.icon />
      </span>
      <h2>{props.title}</h2>
      {props.text && <p>{props.text}</p>}
      {props.children}
    </div>
  );
}

export function KeyLink({ name, tab }: { name: Bytes; tab?: string }): ReactNode {
  return (
    <a className="key" href={linkTo("keys", { key: name, tab })}>
      {shown(name)}
    </a>
  );
}

export function Loading(): ReactNode {
  return (
    <p className="loading" role="status">
      {t("Loading…")}
    </p>
  );
}

export function Page(props: {
  title: string;
  about?: ReactNode;
  actions?: ReactNode;
  children: ReactNode;
}): ReactNode {
  return (
    <div className="page">
      <header className="heading">
        <div>
          <h1>{props.title}</h1>
          {props.about && <p className="muted">{props.about}</p>}
        </div>
        {props.actions}
      </header>
      {props.children}
    </div>
  );
}

export function Card(props: {
  title: string;
  actions?: ReactNode;
  children: ReactNode;
}): ReactNode {
  const id = useId();
  return (
    <section className="card" aria-labelledby={id}>
      <header className="heading">
        <h2 id={id}>{props.title}</h2>
        {props.actions}
      </header>
      {props.children}
    </section>
  );
}

/** On a phone it has no head, and a cell that needs a name shows its `data-label`. */
export function Table(props: { label: string; columns: string[]; children: ReactNode }): ReactNode {
  return (
    <div className="table" tabIndex={0} role="group" aria-label={props.label}>
      <table aria-label={props.label}>
        <thead>
          <tr>
            {props.columns.map((column, index) => (
              <th key={index}>{column || <span className="unseen">{t("Actions")}</span>}</th>
            ))}
          </tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </div>
  );
}

/** Returns the first `step` items, and a button that adds as many. */
export function useFirst<Item>(all: Item[], step: number): [first: Item[], more: ReactNode] {
  const [limit, setLimit] = useState(step);
  const more = <Button onClick={() => setLimit(limit + step)}>{t("Show more")}</Button>;
  return [all.slice(0, limit), all.length > limit && more];
}

export function Meter(props: { used: number; of: number; warns?: boolean }): ReactNode {
  const share = Math.min(1, props.of > 0 ? props.used / props.of : 0);
  return (
    <span className={`meter ${props.warns && share >= 0.8 ? "full" : ""}`} aria-hidden>
      <span style={{ width: `${share * 100}%` }} />
    </span>
  );
}

export function Fact({ name, children }: { name: string; children: ReactNode }): ReactNode {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

type InputProps = ComponentProps<"input">;

interface FieldProps extends InputProps {
  label: string;
  hint?: string;
}

export function Field({ label, hint, ...input }: FieldProps): ReactNode {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      <input
        id={id}
        aria-describedby={hint && `${id}-hint`}
        autoComplete="off"
        autoCapitalize="none"
        spellCheck={false}
        {...input}
      />
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

export function PasswordField(props: FieldProps): ReactNode {
  return <Field type="password" required {...props} />;
}

export function Choice({
  label,
  ...select
}: ComponentProps<"select"> & { label: string }): ReactNode {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      <select id={id} {...select} />
    </div>
  );
}

export function Checkbox({ label, ...input }: InputProps & { label: ReactNode }): ReactNode {
  return (
    <label className="checkbox">
      <input type="checkbox" {...input} />
      {label}
    </label>
  );
}

/** Shows the cluster's label wherever a person could confuse two clusters. */
export function ClusterLabel(): ReactNode {
  return (
    LABEL && (
      <span className="cluster-label" data-color={LABEL_COLOR}>
        {LABEL}
      </span>
    )
  );
}
