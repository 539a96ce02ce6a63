// SPDX-License-Identifier: Apache-2.0
//
// The frame around each view: navigation, the user, language and theme.

import { Eye, Languages, LockOpen, LogOut, Moon, Sun, User } from "lucide-react";
import { type ReactNode } from "react";
import { endSession, useSession } from "./api/session";
import { Button, ClusterLabel } from "./components/basics";
import { FormDialog, Opens } from "./components/dialog";
import { ModeBanner } from "./components/mode_banner";
import { visible } from "./data/bytes";
import { useStore } from "./data/store";
import { chosenLanguage, isChinese, t } from "./language/translate";
import { IS_READ_ONLY, LICENCES_URL } from "./page";
import { linkTo, useRoute } from "./route";
import { isDark, switchTheme } from "./theme";
import { VIEWS } from "./views/all";
import { dropAllDrafts, useDrafts } from "./views/keys/drafts";
import { OwnPassword } from "./views/own_password";

export function Brand(): ReactNode {
  return (
    <span className="brand">
      <img src={document.querySelector<HTMLLinkElement>("link[rel=icon]")?.href} alt="" />
      Datum
      <ClusterLabel />
    </span>
  );
}

export function Preferences(): ReactNode {
  const dark = useStore(isDark);
  return (
    <>
      <Button
        kind="quiet"
        icon={Languages}
        label={isChinese() ? "English" : "中文"}
        onClick={() => chosenLanguage.set(isChinese() ? "en" : "zh")}
      />
      <Button
        kind="quiet"
        icon={dark ? Sun : Moon}
        label={dark ? t("Light theme") : t("Dark theme")}
        onClick={switchTheme}
      />
    </>
  );
}

function logOut(): void {
  dropAllDrafts();
  endSession();
}

function LogOutButton(): ReactNode {
  const button = { kind: "quiet", icon: LogOut, label: t("Log out") } as const;
  if (useDrafts().size === 0) return <Button {...button} onClick={logOut} />;
  return (
    <Opens button={button}>
      <FormDialog danger title={t("Log out")} verb={t("Log out")} onSubmit={logOut}>
        <p>{t("Your unsaved edits will be lost.")}</p>
      </FormDialog>
    </Opens>
  );
}

export function Shell({ children }: { children: ReactNode }): ReactNode {
  const session = useSession();
  const { view } = useRoute();
  return (
    <div className="shell">
      <header className="sidebar">
        <Button
          className="button primary skip"
          onClick={() => document.querySelector("main")?.focus()}
        >
          {t("Skip to the content")}
        </Button>
        <Brand />
        <nav aria-label={t("Views")}>
          {VIEWS.filter(({ needsAdmin }) => session.isAdmin || !needsAdmin).map((one) => (
            <a
              key={one.id}
              href={linkTo(one.id)}
              aria-current={one.id === view ? "page" : undefined}
            >
              <one.icon />
              {t(one.name)}
            </a>
          ))}
        </nav>
        <div className="modes">
          {IS_READ_ONLY && (
            <p className="mode tone-info">
              <Eye />
              <strong>{t("Read-only console")}</strong>
            </p>
          )}
          {!session.authEnabled && (
            <a className="mode tone-warn" href={linkTo("users")}>
              <LockOpen />
              <strong>{t("The cluster is open")}</strong>
              <span>{t("Everybody who can connect may change everything.")}</span>
            </a>
          )}
        </div>
        <div className="account">
          {session.user && (
            <span className="user" title={visible(session.user)}>
              <User />
              <span>{visible(session.user).replace(/^sso:[^:]+:/, "")}</span>
            </span>
          )}
          <Preferences />
          <OwnPassword />
          {session.user && <LogOutButton />}
        </div>
        <a className="licences" href={LICENCES_URL} target="_blank" rel="noreferrer">
          {t("Licences")}
        </a>
      </header>
      <div className="content">
        <ModeBanner />
        <main tabIndex={-1}>{children}</main>
      </div>
    </div>
  );
}
