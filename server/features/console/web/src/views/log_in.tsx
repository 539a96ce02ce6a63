// SPDX-License-Identifier: Apache-2.0

import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode } from "react";
import { Code, hasCode } from "../api/call";
import { token } from "../api/credentials";
import { isUnrevoked, logIn } from "../api/session";
import { beginSignOn, readProvider, signOnFailure } from "../api/sign_on";
import { Button, Field, Notice, PasswordField } from "../components/basics";
import { type Fields, fieldsOf } from "../components/dialog";
import { Failure } from "../components/failure";
import { useStore } from "../data/store";
import { t } from "../language/translate";
import { Brand, Preferences } from "../shell";
import { useDrafts } from "./keys/drafts";

function SignOn({ provider, hasDrafts }: { provider: string; hasDrafts: boolean }): ReactNode {
  // Drafts are only in memory, so this page must stay.
  const { mutate, error, isPending } = useMutation({ mutationFn: () => beginSignOn(hasDrafts) });
  const failure = useStore(signOnFailure) || error?.message;
  const mayBeValid = useStore(isUnrevoked);
  return (
    <>
      {mayBeValid && (
        <Notice tone="warn" title={t("The provider has not revoked your login")}>
          {t("This tab has forgotten the login. To end it everywhere, log out at the provider.")}
        </Notice>
      )}
      {failure && (
        <Notice tone="bad" title={t("Single sign-on has failed")}>
          {failure.replace(/^datum: /, "")}
        </Notice>
      )}
      <Button kind="primary" data-sign-on disabled={isPending} onClick={() => mutate()}>
        {t("Log in with {provider}", { provider })}
      </Button>
      <p className="muted">{t("Or as a local user:")}</p>
    </>
  );
}

export function LogIn(): ReactNode {
  const { data: provider } = useQuery({ queryKey: ["session", "provider"], queryFn: readProvider });
  const hasDrafts = useDrafts().size > 0;
  const { mutate, error, isPending } = useMutation({
    mutationFn: (fields: Fields) => logIn(fields("name"), fields("password")),
    // The cache would keep the password.
    gcTime: 0,
  });
  return (
    <main className="entrance">
      <form
        className="card"
        onSubmit={(event) => {
          event.preventDefault();
          mutate(fieldsOf(event.currentTarget));
        }}
      >
        <header className="heading">
          <Brand />
          <div className="row">
            <Preferences />
          </div>
        </header>
        <h1>{t("Log in")}</h1>
        {token.get() && (
          <Notice tone="info" title={t("Your session has ended")}>
            {hasDrafts && t("Your unsaved edits are still here.")}
          </Notice>
        )}
        {provider && <SignOn provider={provider} hasDrafts={hasDrafts} />}
        <Field label={t("User name")} name="name" autoComplete="username" required autoFocus />
        <PasswordField label={t("Password")} name="password" autoComplete="current-password" />
        {hasCode(error, Code.unavailable) ? (
          <Notice tone="bad" title={t("This member has no quorum")}>
            {t(
              "Check the password and try again. A few seconds after the loss, you can log in to see the cluster.",
            )}
          </Notice>
        ) : (
          <Failure error={error} />
        )}
        <Button type="submit" kind={provider ? undefined : "primary"} disabled={isPending}>
          {t("Log in")}
        </Button>
        {!window.isSecureContext && (
          <p className="muted">
            {t("This connection has no TLS, so the network can read your password.")}
          </p>
        )}
      </form>
    </main>
  );
}
