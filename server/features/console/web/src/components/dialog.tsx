// SPDX-License-Identifier: Apache-2.0
//
// Dialogs. One is open while it is rendered.

import * as Radix from "@radix-ui/react-dialog";
import { useMutation } from "@tanstack/react-query";
import { Trash2, X } from "lucide-react";
import { type ReactNode, createContext, useContext, useState } from "react";
import { offersEditing, useSession } from "../api/session";
import { t } from "../language/translate";
import { Button, ClusterLabel } from "./basics";
import { Failure } from "./failure";

/** Closes the dialog of the nearest Opens. */
const CloseOpened = createContext<() => void>(() => undefined);

export interface DialogProps {
  title: string;
  wide?: boolean;
  /** A dialog inside Opens needs none. */
  onClose?: () => void;
  children?: ReactNode;
}

export function Dialog({ title, wide, onClose, children }: DialogProps): ReactNode {
  const closeOpened = useContext(CloseOpened);
  // Radix gives the focus back only to a trigger of its own.
  const [opener] = useState(document.activeElement);
  return (
    <Radix.Root open onOpenChange={onClose ?? closeOpened}>
      <Radix.Portal>
        <Radix.Overlay className="overlay" />
        <Radix.Content
          className={`dialog ${wide ? "wide" : ""}`}
          aria-describedby={undefined}
          onInteractOutside={(event) => event.preventDefault()}
          onCloseAutoFocus={() => opener instanceof HTMLElement && opener.focus()}
        >
          <Radix.Title>{title}</Radix.Title>
          {children}
          <Radix.Close asChild>
            <Button kind="quiet" icon={X} label={t("Close")} data-closes />
          </Radix.Close>
        </Radix.Content>
      </Radix.Portal>
    </Radix.Root>
  );
}

/** Returns the text of a form's field. */
export type Fields = (name: string) => string;

export function fieldsOf(form: HTMLFormElement): Fields {
  const data = new FormData(form);
  return (name) => {
    const value = data.get(name);
    return typeof value === "string" ? value : "";
  };
}

export interface FormDialogProps extends DialogProps {
  verb: string;
  danger?: boolean;
  disabled?: boolean;
  /** Why it is disabled. This stays in sight while the body scrolls. */
  objection?: ReactNode;
  /** The dialog closes if this succeeds, and otherwise shows the error and keeps the input. */
  onSubmit: (fields: Fields) => Promise<void> | void;
  /** Stands beside an error. It gets the function that removes the error. */
  remedy?: (error: Error, reset: () => void) => ReactNode;
}

export function FormDialog(props: FormDialogProps): ReactNode {
  const { verb, danger, disabled, objection, onSubmit, remedy, children, ...dialog } = props;
  const closeOpened = useContext(CloseOpened);
  const close = dialog.onClose ?? closeOpened;
  const { mutate, error, isPending, reset } = useMutation({
    mutationFn: async (fields: Fields) => onSubmit(fields),
    onSuccess: close,
    // The cache would keep passwords.
    gcTime: 0,
  });
  return (
    <Dialog {...dialog}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          mutate(fieldsOf(event.currentTarget));
        }}
      >
        <div className="dialog-body">{children}</div>
        {objection}
        <Failure error={error} action={error && remedy?.(error, reset)} />
        <footer>
          <ClusterLabel />
          <Button onClick={close}>{t("Cancel")}</Button>
          <Button
            type="submit"
            kind={danger ? "danger" : "primary"}
            disabled={disabled || isPending}
          >
            {verb}
          </Button>
        </footer>
      </form>
    </Dialog>
  );
}

type Opener = Omit<Parameters<typeof Button>[0], "onClick">;

/** A button that opens a dialog. */
export function Opens(props: {
  button: Opener;
  /** Leaves out the button. An open dialog stays, because it may have a refusal to show. */
  withdrawn?: boolean;
  children: ReactNode;
}): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      {!props.withdrawn && <Button {...props.button} onClick={() => setOpen(true)} />}
      <CloseOpened.Provider value={() => setOpen(false)}>
        {isOpen && props.children}
      </CloseOpened.Provider>
    </>
  );
}

/** The same for a dialog that changes something. The read-only console leaves it out. */
export function Change(props: Parameters<typeof Opens>[0]): ReactNode {
  return <Opens {...props} withdrawn={!offersEditing(useSession())} />;
}

type ChangeFormProps = Omit<FormDialogProps, "onClose"> & { button: Opener };

/** The same for a form that has no state of its own. */
export function ChangeForm({ button, ...form }: ChangeFormProps): ReactNode {
  return (
    <Change button={button}>
      <FormDialog {...form} />
    </Change>
  );
}

/** A button that removes something, after it has said what follows from that. */
export function Remove(props: {
  title: string;
  consequence: string;
  onConfirm: () => Promise<void>;
}): ReactNode {
  return (
    <ChangeForm
      button={{ kind: "quiet", icon: Trash2, label: props.title }}
      danger
      title={props.title}
      verb={t("Remove")}
      onSubmit={props.onConfirm}
    >
      <p>{props.consequence}</p>
    </ChangeForm>
  );
}
